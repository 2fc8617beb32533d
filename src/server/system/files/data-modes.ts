/**
 * The modes of new data, before the umask. Other accounts get no access, because reading the files would bypass the
 * ACLs. The group keeps its access, which containers and backup agents use.
 */
export const DATA_DIRECTORY_MODE = 0o770;
export const DATA_FILE_MODE = 0o640;
