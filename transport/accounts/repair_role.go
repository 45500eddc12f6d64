package accounts

// RepairRole exists on a MariaDB replica whose agent has revoked READ_ONLY ADMIN from the administrators. The role has that
// privilege, and its members are exactly the accounts that lost it. So every copy of the data records what to give back.
const RepairRole = "zero_repair"

// SetRepairRole is for programs. They ignore the server's refusal, which says that the account needs no such role.
const SetRepairRole = "SET ROLE " + RepairRole

// TakeRepairRole is two statements on a line each, with which an administrator's session on MariaDB can write in spite of read_only. They change
// nothing where the account lacks RepairRole.
const TakeRepairRole = "SET @zero_role=(SELECT IF(COUNT(*), '" + SetRepairRole + "', 'DO 0') FROM information_schema.APPLICABLE_ROLES " +
	"WHERE ROLE_NAME='" + RepairRole + "');\nEXECUTE IMMEDIATE @zero_role"

// DropRepairRole is one statement for MariaDB that gives the members of RepairRole their privilege back, and drops the role. It
// writes no binary log, and may be repeated after a failure. A member without any global privilege has met a replicated
// REVOKE ALL, and gets nothing.
const DropRepairRole = "BEGIN NOT ATOMIC " +
	"FOR a IN (SELECT REPLACE(User, '`', '``') AS u, REPLACE(Host, '`', '``') AS h FROM mysql.roles_mapping JOIN mysql.global_priv USING (User, Host) " +
	"WHERE Role='" + RepairRole + "' AND Host <> '' AND JSON_VALUE(Priv, '$.access') > 0) DO " +
	"EXECUTE IMMEDIATE CONCAT('SET STATEMENT sql_log_bin=0 FOR GRANT READ_ONLY ADMIN ON *.* TO `', a.u, '`@`', a.h, '`'); END FOR; " +
	"IF EXISTS (SELECT 1 FROM mysql.roles_mapping WHERE Role='" + RepairRole + "') " +
	"OR EXISTS (SELECT 1 FROM mysql.global_priv WHERE User='" + RepairRole + "' AND Host='') THEN " +
	"EXECUTE IMMEDIATE 'SET STATEMENT sql_log_bin=0 FOR DROP ROLE IF EXISTS " + RepairRole + "'; END IF; END"
