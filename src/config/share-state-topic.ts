/** The topic of the share coordinators. */
export const SHARE_GROUP_STATE_TOPIC = '__share_group_state';
