package sqlload

import (
	"fmt"
	"slices"
	"strings"
)

// Report says what a load has done, also one that has failed.
type Report struct {
	Statements       int       `json:"statements"` // that were sent, and may have changed something
	Databases        []string  `json:"databases,omitempty"`
	LeftOut          []string  `json:"leftOut,omitempty"`
	Accounts         []string  `json:"accounts,omitempty"`  // of the dump; they were not created
	TimeZones        bool      `json:"timeZones,omitempty"` // the dump's were left out
	Undumped         []string  `json:"undumped,omitempty"`  // routines or events, if the dump was made without them
	Definers         []Definer `json:"definers,omitempty"`
	Converted        []string  `json:"converted,omitempty"` // tables that are InnoDB's now
	Nontransactional []string  `json:"nontransactional,omitempty"`

	enableEvents   []string // a statement for each event that the load has disabled
	withoutHistory []string // system-versioned tables
}

// Definer is an account of the dump that the server lacks, and the one that its objects have instead.
type Definer struct {
	Was     string `json:"was"`
	Now     string `json:"now"`
	Created bool   `json:"created,omitempty"`
}

func add[T comparable](list *[]T, item T) {
	if !slices.Contains(*list, item) {
		*list = append(*list, item)
	}
}

func (r *Report) noteAccount(user, host string) {
	builtIn := slices.Contains([]string{"", "root", "mysql", "mariadb.sys", "debian-sys-maint", "PUBLIC"}, user)
	if !builtIn && !strings.HasPrefix(user, "mysql.") && !strings.HasPrefix(user, "zero_") {
		add(&r.Accounts, user+"@"+host)
	}
}

func (r *Report) noteDumped(kind string) {
	r.Undumped = slices.DeleteFunc(r.Undumped, func(other string) bool { return other == kind })
}

// Lines tells an operator how the result differs from the dump, and what to do.
func (r Report) Lines() (lines []string) {
	say := func(format string, names []string) {
		if len(names) > 0 {
			lines = append(lines, fmt.Sprintf(format, Some(names)))
		}
	}
	say("Left out, because the fleet has its own: %s.", r.LeftOut)
	say("These accounts of the dump were not loaded: %s. `zeroctl user add NAME --database NAME` makes a new one. "+
		"To keep one with its password, run the old server's output of SHOW CREATE USER and SHOW GRANTS here.", r.Accounts)
	for _, d := range r.Definers {
		line := "The definer " + d.Was + " does not exist here, so its objects run as " + d.Now + "."
		if d.Created {
			line += " That account is locked, and has all privileges on their databases. Grant it what they need elsewhere."
		}
		lines = append(lines, line)
	}
	say("These tables are InnoDB now, because MySQL's clones and backups copy no other engine: %s.", r.Converted)
	say("A crash can lose rows of these tables, until you run ALTER TABLE ... ENGINE=InnoDB ROW_FORMAT=DYNAMIC: %s.", r.Nontransactional)
	for _, kind := range r.Undumped {
		lines = append(lines, "The dump was made without --"+kind+", so it has none that the old server may have.")
	}
	if r.TimeZones {
		lines = append(lines, "The old server had time zone tables. If this one lacks them, fill them with mariadb-tzinfo-to-sql or mysql_tzinfo_to_sql.")
	}
	return append(lines, r.Warnings()...)
}

// Warnings returns those of Lines whose facts the JSON lacks.
func (r Report) Warnings() (lines []string) {
	if len(r.withoutHistory) > 0 {
		lines = append(lines, "The dump was made without --dump-history, so these system-versioned tables have only their current rows: "+Some(r.withoutHistory)+".")
	}
	if len(r.enableEvents) > 0 {
		lines = append(lines, "The dump's events are disabled, because it does not say whether they ran on the old server. To start one, run its statement on the primary:")
	}
	for _, statement := range r.enableEvents {
		lines = append(lines, "  "+statement)
	}
	return lines
}

// Some lists the first names, and counts the others.
func Some(names []string) string {
	const most = 12
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
