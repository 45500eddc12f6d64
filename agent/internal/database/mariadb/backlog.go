package mariadb

import "github.com/zerokeeper/zero/agent/internal/database/core"

// backlogStatements asks InnoDB's dictionary, because the agent has no privilege on the application's tables. InnoDB spells
// names as in files, adds #P# for a partition, and gives a table without a key the index GEN_CLUST_INDEX.
var backlogStatements = core.BacklogStatements{
	Tables: `t.ID, l.OBJECT_SCHEMA AS db, l.OBJECT_NAME AS name ` + recordedLocks + ` AND l.OBJECT_TYPE = 'TABLE' ORDER BY db, name`,
	PluginTables: `THREAD_ID AS ID, TABLE_SCHEMA AS db, TABLE_NAME AS name FROM information_schema.METADATA_LOCK_INFO
WHERE LOCK_TYPE = 'Table metadata lock' ORDER BY db, name`,
	Keyless: `COUNT(*) FROM information_schema.INNODB_SYS_INDEXES WHERE NAME = 'GEN_CLUST_INDEX' AND TABLE_ID =
(SELECT MIN(TABLE_ID) FROM information_schema.INNODB_SYS_TABLES WHERE SUBSTRING_INDEX(NAME, '#', 1) =
CONCAT(CAST(CONVERT(? USING filename) AS BINARY), '/', CAST(CONVERT(? USING filename) AS BINARY)))`,
}
