package packet

// fixedSizes are the sizes of the binary protocol's numbers and of NULL, by type. Every other value starts with its length.
var fixedSizes = map[byte]int{TypeTiny: 1, TypeShort: 2, TypeLong: 4, TypeFloat: 4, TypeDouble: 8, 6: 0, TypeLongLong: 8, TypeInt24: 4, 13: 2}

// firstStringType is the lowest of the types of BLOBs and strings.
const firstStringType = 0xf9

// StringParameter returns a parameter of a COM_STMT_EXECUTE without long data, counted from 0. types has two bytes for each
// parameter. It reports false for a value that is no string, and for an execution with query attributes.
func StringParameter(payload, types []byte, index int, caps uint32) (text []byte, found bool) {
	if l, _ := ParseExecute(payload, len(types)/2, caps); l.Count != len(types)/2 {
		return nil, false
	}
	EachParameter(payload, types[:len(types)&^1], len(types)/2, caps, func(i int, kind byte, value []byte) {
		if i == index {
			text, found = value, kind >= firstStringType
		}
	})
	return text, found
}

// EachParameter visits the parameters of a COM_STMT_EXECUTE without long data, except those that are NULL. types has two
// bytes for each parameter, or is the Types of an ExecuteLayout. It reports whether it has read all.
func EachParameter(payload, types []byte, params int, caps uint32, visit func(i int, kind byte, value []byte)) bool {
	l, ok := ParseExecute(payload, params, caps)
	if !ok || payload[0] != ComStmtExecute {
		return false
	}
	nulls, c := payload[l.boundAt-(l.Count+7)/8:l.boundAt], cursor{p: payload[l.typesAt:]}
	switch {
	case l.Bound && caps&CapQueryAttributes != 0:
		c.namedTypes(l.Count)
	case l.Bound:
		c.take(2*params, "types")
	}
	kinds := cursor{p: types}
	for i := range params {
		kind := byte(kinds.u16("type"))
		if len(types) >= 3*params && caps&CapQueryAttributes != 0 {
			kinds.bytes("name")
		}
		if nulls[i/8]>>(i%8)&1 == 1 {
			continue
		}
		size, fixed := fixedSizes[kind]
		if !fixed {
			n, used, err := ReadLenenc(c.p)
			if err != nil || n > uint64(len(c.p)-used) {
				return false
			}
			c.take(used, "length")
			size = int(n)
		}
		value := c.take(size, "value")
		if c.err != nil || kinds.err != nil {
			return false
		}
		visit(i, kind, value)
	}
	return true
}
