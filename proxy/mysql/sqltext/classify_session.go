package sqltext

import (
	"math"
	"strconv"
	"strings"
)

// sessionBound classifies statements that create or remove state of the connection.
func (c *classifier) sessionBound(first string) {
	c.advance()
	switch first {
	case "CREATE":
		c.create()
	case "DROP":
		c.drop()
	case "ALTER":
		c.raise(ClassWrite)
		if c.is("EVENT") || c.is("DEFINER") {
			c.swallow()
		}
		for ; !c.atEnd(); c.advance() {
			if c.is("RENAME") {
				c.effect(EffRenameTable, "", "")
			}
		}
	case "RENAME":
		c.raise(ClassWrite)
		c.effect(EffRenameTable, "", "")
	case "LOCK":
		c.raise(ClassWrite)
		if c.is("TABLE") || c.is("TABLES") {
			c.effect(EffTableLocks, "", "")
		} else {
			c.effect(EffPin, "", "it has locked the instance")
		}
	case "UNLOCK":
		if c.is("TABLE") || c.is("TABLES") {
			c.effect(EffTableUnlock, "", "")
		} else {
			c.raise(ClassWrite)
		}
	case "FLUSH":
		c.raise(ClassWrite)
		c.flushLocks()
	case "HANDLER":
		c.raise(ClassWrite)
		c.effect(EffPin, "", "it has used HANDLER")
	case "BACKUP":
		c.raise(ClassWrite)
		c.effect(EffPin, "", "it has used BACKUP")
	case "XA":
		switch c.upper() {
		case "START", "BEGIN":
			c.effect(EffXAStart, "", "")
		case "PREPARE", "COMMIT", "ROLLBACK":
			c.effect(EffXAFinish, "", "")
		}
		if c.is("RECOVER") {
			c.raise(ClassRead)
		} else {
			c.out.CountedOn = true
			c.raise(ClassWrite)
		}
	case "CALL":
		c.raise(ClassWrite)
		c.out.Opaque = true
		if _, name := c.name(); !c.functions[strings.ToUpper(name)] {
			c.runs("procedure " + name)
		}
		c.variables() // they may be OUT parameters
	case "EXECUTE":
		c.raise(ClassWrite)
		c.out.Opaque, c.out.Dynamic = true, true
		c.runs("EXECUTE")
		if _, name := c.name(); c.out.Count == 0 {
			c.out.Executes = LowerASCII([]byte(name))
		}
	case "PREPARE":
		c.prepare()
	case "DEALLOCATE":
		c.accept("PREPARE")
		if _, name := c.name(); name != "" {
			c.effect(EffDeallocate, LowerASCII([]byte(name)), "")
		}
	case "KILL":
		c.killStatement()
	case "GET":
		c.readsWarnings()
		c.variables()
	case "SAVEPOINT", "RELEASE":
		c.raise(ClassRead) // with autocommit off it may open a transaction
		if first == "SAVEPOINT" {
			c.effect(EffSavepoint, "", "")
		}
	}
}

// create reads what follows CREATE.
func (c *classifier) create() {
	c.raise(ClassWrite)
	if c.accept("OR") && c.accept("REPLACE") && (c.is("DATABASE") || c.is("SCHEMA")) {
		c.effect(EffCapture, KeyDatabase, "")
	}
	for !c.atEnd() {
		switch c.upper() {
		case "TEMPORARY":
			c.cur.ends = false
			c.advance()
			if !c.accept("TABLE") {
				c.effect(EffPin, "", "it has a temporary object")
				return
			}
			if c.accept("IF") {
				c.accept("NOT")
				c.accept("EXISTS")
			}
			c.effect(EffTempTable, tableKey(c.name()), "")
			c.definition()
			return
		case "PROCEDURE", "FUNCTION", "TRIGGER", "EVENT", "PACKAGE":
			c.swallow()
			return
		case "TABLE", "VIEW", "INDEX", "DATABASE", "SCHEMA", "USER", "ROLE", "SERVER", "SEQUENCE":
			c.definition()
			return
		}
		c.advance()
	}
}

// definition reads the rest of a CREATE, which may end in a query.
func (c *classifier) definition() {
	c.cur.ddl = true
	for !c.atEnd() {
		c.cur.ddl = c.cur.ddl && !c.is("SELECT")
		c.bodyToken()
	}
}

// drop reads what follows DROP.
func (c *classifier) drop() {
	c.cur.ends = c.cur.ends && !c.is("PREPARE") && !c.is("TEMPORARY")
	if c.accept("PREPARE") {
		if _, name := c.name(); name != "" {
			c.effect(EffDeallocate, LowerASCII([]byte(name)), "")
		}
		return
	}
	c.raise(ClassWrite)
	c.accept("TEMPORARY")
	switch {
	case c.accept("DATABASE", "SCHEMA"):
		if c.accept("IF") {
			c.accept("EXISTS")
		}
		if _, db := c.name(); db != "" {
			c.effect(EffDropDatabase, db, "")
		}
	case c.accept("TABLE", "TABLES"):
		if c.accept("IF") {
			c.accept("EXISTS")
		}
		for {
			qualifier, name := c.name()
			if name == "" {
				return
			}
			c.effect(EffDropTable, tableKey(qualifier, name), "")
			if !c.isOther(',') {
				return
			}
			c.advance()
		}
	}
}

// variables reads the rest of a statement that may give each user variable in it a value.
func (c *classifier) variables() {
	for ; !c.atEnd(); c.advance() {
		if c.tok.kind == tokUserVar {
			c.effect(EffCapture, userVarKey(c.text[c.tok.start:c.tok.end]), "")
		} else if c.cur.counting.diagnostics && c.is("ROW_COUNT") {
			c.readsRowCount()
		}
	}
}

// prepare reads what follows PREPARE: name FROM text. Only a plain string can be repeated elsewhere.
func (c *classifier) prepare() {
	_, name := c.name()
	key := LowerASCII([]byte(name))
	if !c.accept("FROM") || name == "" {
		c.raise(ClassWrite)
		return
	}
	start, literal := c.tok.start, c.tok.kind == tokString && !c.tok.conditional
	end := c.tok.end
	c.advance()
	if literal && c.atEnd() {
		c.effect(EffPrepare, key, "PREPARE "+QuoteName(name)+" FROM "+string(c.text[start:end]))
		return
	}
	c.effect(EffPin, key, "it has a PREPAREd statement whose text is not a string")
}

// killStatement reads what follows KILL.
func (c *classifier) killStatement() {
	c.out.Kills = true
	c.accept("HARD", "SOFT")
	k := killTarget{}
	switch {
	case c.accept("CONNECTION"):
	case c.accept("QUERY"):
		k.Query = true
	}
	if c.is("ID") { // KILL QUERY ID n: a query id, which only the server knows
		return
	}
	if c.tok.kind == tokNumber {
		id, err := strconv.ParseUint(string(c.text[c.tok.start:c.tok.end]), 10, 64)
		if err != nil || id > math.MaxUint32 {
			return
		}
		k.ID, k.start, k.end = id, c.tok.start, c.tok.end
		c.advance()
	} else if k.Self = c.acceptCall("CONNECTION_ID"); !k.Self {
		return
	}
	if c.atEnd() { // otherwise the id starts an expression
		c.out.Kill = &k
	}
}

// acceptCall steps over a call of a function without arguments. It may also step over the beginning of something else.
func (c *classifier) acceptCall(function string) bool {
	if !c.accept(function) || !c.isOther('(') {
		return false
	}
	c.advance()
	if !c.isOther(')') {
		return false
	}
	c.advance()
	return true
}

// flushLocks finds the locks of a FLUSH. With a list of tables, they are those of LOCK TABLES: BEGIN releases them, and UNLOCK
// TABLES commits. Neither holds for the global read lock.
func (c *classifier) flushLocks() {
	for !c.atEnd() && !c.is("TABLE") && !c.is("TABLES") {
		c.advance()
	}
	if c.atEnd() {
		return
	}
	c.advance()
	if c.is("WITH") {
		c.effect(EffGlobalLock, "", "")
		return
	}
	for ; !c.atEnd(); c.advance() {
		if c.is("WITH") || c.is("FOR") {
			c.effect(EffTableLocks, "", "")
			return
		}
	}
}
