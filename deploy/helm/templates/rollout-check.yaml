{{- /*
A rollout begins with the last pod, whatever the state of the others. That is safe if the others are ready, or if no pod is.
This is no hook, because a hook needs a working image and room for a pod.
*/}}
{{- $name := include "sluice.name" . }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $isChanged := ne (dig "metadata" "annotations" "sluice/rollout-checksum" "" $set) (include "sluice.rolloutChecksum" .) }}
{{- if and $set $isChanged (eq (include "sluice.updateStrategy" .) "RollingUpdate") }}
{{- $count := int (min $set.spec.replicas .Values.replicas) }}
{{- $isAnyReady := false }}
{{- $down := list }}
{{- range $id := until $count }}
{{- $podName := printf "%s-%d" $name $id }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}
{{- $isReady = true }}
{{- end }}
{{- end }}
{{- if $isReady }}
{{- $isAnyReady = true }}
{{- else if lt $id (sub $count 1) }}
{{- $down = append $down $podName }}
{{- end }}
{{- end }}
{{- if and $isAnyReady $down }}
{{- /* The others may only wait for the first. To delete them too could take the majority away. */}}
{{- fail (printf "Not ready: %s. This upgrade would stop another pod. Try again when all are ready. If the upgrade is the repair, add --set updateStrategy=OnDelete, run `kubectl -n %s delete pod %s`, and then upgrade with --set updateStrategy=RollingUpdate." (join ", " $down) .Release.Namespace (first $down)) }}
{{- end }}
{{- end }}
