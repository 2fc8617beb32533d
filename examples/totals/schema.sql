CREATE TABLE totals (account text PRIMARY KEY, cents bigint NOT NULL);
CREATE TABLE rejected (partition int, record_offset bigint, key bytea, value bytea, reason text);
CREATE TABLE offsets (partition int PRIMARY KEY, topic_id text NOT NULL, next_offset bigint NOT NULL);
