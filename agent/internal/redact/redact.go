package redact

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// meanings are zero's words for the errors that commonly stop an applier or a load, on either flavor.
var meanings = map[uint]string{
	1007: "the database exists", 1008: "missing database", 1049: "missing database",
	1021: "full disk", 1114: "full table or disk", 1030: "error of the storage engine",
	1032: "missing row", 1062: "duplicate key", 1586: "duplicate key",
	1044: "missing privilege", 1142: "missing privilege", 1143: "missing privilege", 1227: "missing privilege",
	1050: "the table exists", 1051: "missing table", 1146: "missing table",
	1054: "missing column", 1060: "the column exists", 1061: "the index exists", 1091: "missing column or index",
	1133: "missing account", 1141: "missing grant", 1396: "an account exists, or is missing", 1449: "missing definer",
	1153: "a packet above max_allowed_packet", 1301: "a value above max_allowed_packet", 1197: "a transaction above max_binlog_cache_size",
	1205: "lock wait timeout", 1213: "deadlock", 1290: "forbidden by an option such as read_only", 1317: "interrupted", 1927: "killed",
	1264: "a value out of range", 1292: "invalid value", 1366: "invalid value", 1406: "a value that is too long",
	1451: "violated foreign key", 1452: "violated foreign key", 3819: "violated constraint", 4025: "violated constraint",
	1590: "an incident in the source's binary log", 13119: "an incident in the source's binary log",
	1594: "unreadable relay log", 13121: "unreadable relay log",
	1677: "a column of another type", 13146: "a column of another type",
	1964: "an earlier transaction has failed", 3030: "an earlier transaction has failed",
	numGTIDOrder: "GTID out of order",
}

const numGTIDOrder = 1950 // ER_GTID_STRICT_OUT_OF_ORDER

// These match only at a message's start, where no value can stand.
var (
	worker   = regexp.MustCompile(`^(?:Coordinator stopped [^']*)?Worker \d+ failed executing transaction '([\w:-]+)' at [^;]*(?:; |$)`)
	rowEvent = regexp.MustCompile(`^Could not execute \w+ event on table ([^;]{1,200});`)
	ofTable  = regexp.MustCompile(`^(?:Error (?:executing row event: )?')?(?:Table|Unknown table|Column \d+ of table) '([^']{1,200})'`)
	gtids    = regexp.MustCompile(`^(?:Error ')?An attempt was made to binlog GTID (\d+-\d+-\d+) (?:[a-z -]+ GTID (\d+-\d+-\d+))?`)
)

// ApplierError words the message of a replica's applier without its text. It returns "" if there is no error.
func ApplierError(errno uint, message string) string {
	if errno == 0 && message == "" {
		return ""
	}
	text, transaction := cmp.Or(meanings[errno], "a failure"), ""
	if m := worker.FindStringSubmatch(message); m != nil {
		transaction, message = ", in transaction "+m[1], message[len(m[0]):]
	}
	for _, pattern := range []*regexp.Regexp{rowEvent, ofTable} {
		if m := pattern.FindStringSubmatch(message); m != nil {
			text += " (table " + m[1] + ")"
		}
	}
	if m := gtids.FindStringSubmatch(message); m != nil {
		text += ": cannot binlog GTID " + m[1] + " after " + cmp.Or(m[2], "a later one")
	}
	return text + transaction
}

// Numbered is ApplierError with the error's number, as a status shows that.
func Numbered(errno, message string) string {
	n, _ := strconv.ParseUint(errno, 10, 32) // another text counts as no number
	return "error " + cmp.Or(errno, "0") + ", " + cmp.Or(ApplierError(uint(n), message), "no cause is given")
}

// Statement replaces the server's text in the error of a statement that reads or writes users' rows. Other errors pass.
func Statement(err error) error {
	said, ok := errors.AsType[*mysql.MySQLError](err)
	if !ok {
		return err
	}
	return &mysql.MySQLError{Number: said.Number, SQLState: said.SQLState, Message: ApplierError(uint(said.Number), said.Message) +
		" (the server's text can quote rows; `perror " + strconv.Itoa(int(said.Number)) + "` explains the number)"}
}

var (
	// quoting matches where a line of a server or a tool goes on with a statement, a value or a record.
	quoting = regexp.MustCompile(`(?i)(?:Slave|Replica)(?: SQL\b[^:]*)?: |Query(?: \(\w+\))?: |Duplicate entry|(?:Incorrect|Invalid|Truncated) [\w ]*(?:value|string)|` +
		`PHYSICAL RECORD|COMPACT RECORD|DATA TUPLE|TUPLE \(|Page dump|\blen \d+; hex |right syntax to use|misplaced row`)
	errorCode = regexp.MustCompile(`(?i)(?:error[_ ]code: (?:MY-)?0*|^ERROR )(\d{4,5})\b`)
	// entry matches the start of a log's entry: a date, a thread of mariadb-backup, or a program's name.
	entry = regexp.MustCompile(`^(?:\d{4}-\d\d-\d\d[ T]|\d{6} +\d?\d:|\[\d\d\] |[\w./-]*(?:mariadbd|mysqld|backup|mbstream|binlog): )`)
)

// Output cuts what can quote rows from the lines that a server or one of its tools prints. The zero value is ready.
type Output struct {
	hiding bool // a statement or a record may go on in the next lines
}

// Line takes the next line, and returns what may be shown of it.
func (o *Output) Line(line string) string {
	if o.hiding && !entry.MatchString(line) {
		return ""
	}
	at := quoting.FindStringIndex(line)
	if o.hiding = at != nil; !o.hiding {
		return line
	}
	shown := line[:at[0]]
	if codes := errorCode.FindAllStringSubmatch(line, -1); codes != nil {
		shown += Numbered(codes[len(codes)-1][1], line[at[1]:]) + " "
	}
	return shown + "(the rest can quote rows)"
}

// Text is Output for a whole text, which it returns as one line.
func Text(text string) string {
	var (
		o     Output
		words []string
	)
	for line := range strings.Lines(text) {
		words = append(words, strings.Fields(o.Line(strings.TrimSpace(line)))...)
	}
	return strings.Join(words, " ")
}
