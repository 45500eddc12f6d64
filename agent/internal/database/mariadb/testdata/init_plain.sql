-- Accounts of zero. Run on every server of the group, as an administrator.
SET SESSION sql_log_bin=0;
-- On a replica, an administrator needs this role to write.
SET @zero_role=(SELECT IF(COUNT(*), 'SET ROLE zero_repair', 'DO 0') FROM information_schema.APPLICABLE_ROLES WHERE ROLE_NAME='zero_repair');
EXECUTE IMMEDIATE @zero_role;
SET @zero_mode=@@sql_mode, SESSION sql_mode='NO_AUTO_CREATE_USER';
-- If a password plugin refuses a hash, this lifts strict_password_validation for that one statement.
PREPARE zero_account FROM 'BEGIN NOT ATOMIC DECLARE EXIT HANDLER FOR 1290, 1396 IF @@global.strict_password_validation THEN BEGIN DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN SET GLOBAL strict_password_validation=1; RESIGNAL; END; SET GLOBAL strict_password_validation=0; EXECUTE IMMEDIATE @zero_sql; SET GLOBAL strict_password_validation=1; END; ELSE RESIGNAL; END IF; EXECUTE IMMEDIATE @zero_sql; END';
SET @zero_sql="CREATE USER IF NOT EXISTS 'zero_agent'@'localhost' IDENTIFIED BY PASSWORD '*667F407DE7C6AD07358FA38DAED7828A72014B4E'";
EXECUTE zero_account;
GRANT USAGE ON *.* TO 'zero_agent'@'localhost' WITH MAX_USER_CONNECTIONS 100000;
SET @zero_sql="ALTER USER 'zero_agent'@'localhost' IDENTIFIED BY PASSWORD '*667F407DE7C6AD07358FA38DAED7828A72014B4E'";
EXECUTE zero_account;
GRANT BINLOG ADMIN, BINLOG MONITOR, CONNECTION ADMIN, PROCESS, READ_ONLY ADMIN, RELOAD, REPLICA MONITOR, REPLICATION MASTER ADMIN, REPLICATION SLAVE ADMIN ON *.* TO 'zero_agent'@'localhost';
-- The agent gives a restarted replica the rows of its MEMORY tables back with this one.
GRANT BINLOG REPLAY ON *.* TO 'zero_agent'@'localhost';
GRANT SELECT ON mysql.event TO 'zero_agent'@'localhost';
GRANT SELECT ON mysql.global_priv TO 'zero_agent'@'localhost';
GRANT SELECT ON mysql.roles_mapping TO 'zero_agent'@'localhost';
GRANT SELECT (OWNER_THREAD_ID, OBJECT_TYPE, OBJECT_SCHEMA, OBJECT_NAME, LOCK_TYPE, LOCK_STATUS) ON performance_schema.metadata_locks TO 'zero_agent'@'localhost';
GRANT SELECT (THREAD_ID, PROCESSLIST_ID, THREAD_OS_ID) ON performance_schema.threads TO 'zero_agent'@'localhost';
SET @zero_sql="CREATE USER IF NOT EXISTS 'zero_agent'@'127.0.0.1' IDENTIFIED BY PASSWORD '*667F407DE7C6AD07358FA38DAED7828A72014B4E'";
EXECUTE zero_account;
GRANT USAGE ON *.* TO 'zero_agent'@'127.0.0.1' WITH MAX_USER_CONNECTIONS 100000;
SET @zero_sql="ALTER USER 'zero_agent'@'127.0.0.1' IDENTIFIED BY PASSWORD '*667F407DE7C6AD07358FA38DAED7828A72014B4E'";
EXECUTE zero_account;
GRANT BINLOG ADMIN, BINLOG MONITOR, CONNECTION ADMIN, PROCESS, READ_ONLY ADMIN, RELOAD, REPLICA MONITOR, REPLICATION MASTER ADMIN, REPLICATION SLAVE ADMIN ON *.* TO 'zero_agent'@'127.0.0.1';
-- The agent gives a restarted replica the rows of its MEMORY tables back with this one.
GRANT BINLOG REPLAY ON *.* TO 'zero_agent'@'127.0.0.1';
GRANT SELECT ON mysql.event TO 'zero_agent'@'127.0.0.1';
GRANT SELECT ON mysql.global_priv TO 'zero_agent'@'127.0.0.1';
GRANT SELECT ON mysql.roles_mapping TO 'zero_agent'@'127.0.0.1';
GRANT SELECT (OWNER_THREAD_ID, OBJECT_TYPE, OBJECT_SCHEMA, OBJECT_NAME, LOCK_TYPE, LOCK_STATUS) ON performance_schema.metadata_locks TO 'zero_agent'@'127.0.0.1';
GRANT SELECT (THREAD_ID, PROCESSLIST_ID, THREAD_OS_ID) ON performance_schema.threads TO 'zero_agent'@'127.0.0.1';
SET @zero_sql="CREATE USER IF NOT EXISTS 'zero_repl'@'%' IDENTIFIED BY PASSWORD '*7B844B41A3799185EBF33B603FA8C632E65CA3EF'";
EXECUTE zero_account;
GRANT USAGE ON *.* TO 'zero_repl'@'%' WITH MAX_USER_CONNECTIONS 100000;
SET @zero_sql="ALTER USER 'zero_repl'@'%' IDENTIFIED BY PASSWORD '*7B844B41A3799185EBF33B603FA8C632E65CA3EF' REQUIRE NONE";
EXECUTE zero_account;
GRANT REPLICATION SLAVE ON *.* TO 'zero_repl'@'%';
DEALLOCATE PREPARE zero_account;
SET SESSION sql_mode=@zero_mode;
SET SESSION sql_log_bin=1;

-- # Settings for the server's configuration file; a restart applies them.
-- [mariadb]
-- # server_id =                      # unique among all servers
-- # report_host =                    # the host that others know this server by
-- report_port = 3306
-- read_only = 1                      # only zero makes a server writable
-- # log_bin =                        # never change the name that it has: the server would forget its GTIDs
-- log_slave_updates = 1
-- binlog_format = ROW
-- gtid_strict_mode = 1
-- sync_binlog = 1
-- innodb_flush_log_at_trx_commit = 1
-- skip_slave_start = 1               # the agent starts replication: a start in GTID mode deletes the relay log
-- relay_log_recovery = 0             # so does this
-- slave_parallel_threads = 4
-- slave_parallel_mode = optimistic
-- slave_net_timeout = 2
-- max_connect_errors = 4294967295    # otherwise a server that was slow for a moment blocks its proxies
-- ignore_db_dirs = .zero-clone       # a clone's work directory is no database
-- performance_schema = ON
-- performance_schema_instrument = wait/lock/metadata/sql/mdl=ON
-- # At the end. The agent writes it: an old primary that is started again drops what nobody acknowledged.
-- # !include <the file of zeroagent --server-conf>
-- # Settings for the server's service (systemctl edit mariadb): a primary that crashed is not started before that is decided.
-- # [Service]
-- # ExecStartPre=-+/usr/bin/zeroagent await-start
-- # Settings for the agent's service: its guard outlives it, and the next agent is started at once.
-- # [Unit]
-- # StartLimitIntervalSec=0
-- # [Service]
-- # Restart=always
-- # KillMode=process
