package zabbix

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"unicode/utf8"
)

// node is the text of one valid JSON value, without surrounding space. Its methods rely on that validity.
// json.Unmarshal does not suit these messages: it drops repeated members, and builds lists of any length.
type node []byte

func parseObject(body []byte) (node, error) {
	body = bytes.TrimSpace(body)
	if len(body) == 0 || body[0] != '{' || !json.Valid(body) {
		return nil, fmt.Errorf("%w: the body is not a JSON object", ErrMessage)
	}
	return body, nil
}

// members yields the names and values of an object, and nothing for any other node.
func (n node) members(yield func([]byte, node) bool) {
	if n[0] != '{' {
		return
	}
	for name, rest := next(n[1:]); name != nil; name, rest = next(rest) {
		var value node
		if value, rest = next(rest); !yield(name.text(), value) {
			return
		}
	}
}

// elements yields the values of an array, and nothing for any other node.
func (n node) elements(yield func(node) bool) {
	if n[0] != '[' {
		return
	}
	for value, rest := next(n[1:]); value != nil && yield(value); {
		value, rest = next(rest)
	}
}

// next cuts the next name or value from the inside of an object or an array. It returns nil at the closing bracket.
func next(b []byte) (value node, rest []byte) {
	for separator(b[0]) {
		b = b[1:]
	}
	if closing(b[0]) {
		return nil, nil
	}
	for i, depth := 0, 0; ; i++ {
		switch c := b[i]; {
		case depth == 0 && (separator(c) || closing(c)):
			return b[:i], b[i:]
		case c == '{' || c == '[':
			depth++
		case closing(c):
			depth--
		case c == '"':
			for i++; b[i] != '"'; i++ {
				if b[i] == '\\' {
					i++
				}
			}
		}
	}
}

func separator(c byte) bool { return c <= ' ' || c == ',' || c == ':' }
func closing(c byte) bool   { return c == '}' || c == ']' }

func (n node) null() bool   { return n[0] == 'n' }
func (n node) scalar() bool { return n[0] != '{' && n[0] != '[' }

// text returns the content of a string, or the literal of another scalar. Invalid UTF-8 becomes "?", as in Zabbix.
func (n node) text() []byte {
	if n[0] != '"' {
		return n
	}
	if !utf8.Valid(n) {
		n = bytes.ToValidUTF8(n, []byte("?"))
	}
	if bytes.IndexByte(n, '\\') < 0 {
		return n[1 : len(n)-1]
	}
	var s string
	_ = json.Unmarshal(n, &s) // the string is valid
	return []byte(s)
}

// store writes a scalar to a field, and reports whether the scalar fits. Numbers and strings stand for each other.
// A nil field and a null change nothing.
func (n node) store(field any) bool {
	if field == nil || n.null() {
		return true
	}
	if !n.scalar() {
		return false
	}
	switch to := field.(type) {
	case *string:
		*to = string(n.text())
		return true
	case *int:
		return storeInt(n.text(), to)
	case *int32:
		return storeInt(n.text(), to)
	case *int64:
		return storeInt(n.text(), to)
	case *uint64:
		u, err := strconv.ParseUint(string(n.text()), 10, 64)
		if err == nil {
			*to = u
		}
		return err == nil
	}
	return false
}

func storeInt[T int | int32 | int64](text []byte, to *T) bool {
	i, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil || int64(T(i)) != i {
		return len(text) == 0 // an empty string counts as absent
	}
	*to = T(i)
	return true
}

// fields maps the names of an object's members to the fields that take them.
type fields map[string]any

// storeAll stores the members of an object, and reports whether all of them fit.
func (n node) storeAll(to fields) bool {
	for name, value := range n.members {
		if !value.store(to[string(name)]) {
			return false
		}
	}
	return n[0] == '{'
}
