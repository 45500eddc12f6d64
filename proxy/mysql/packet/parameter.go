package packet

// fixedSizes are the sizes of the binary protocol's numbers and of NULL, by type. Every other value starts with its length.
var fixedSizes = map[byte]int{TypeTiny: 1, TypeShort: 2, TypeLong: 4, TypeFloat: 4, TypeDouble: 8, 6: 0, TypeLongLong: 8, TypeInt24: 4, 13: 2}

// firstStringType is the lowest of the types of BLOBs and strings.
const firstStringType = 0xf9

// StringParameter returns a parameter of a COM_STMT_EXECUTE without long data, counted from 0. types has two bytes for each
// parameter. It reports false for a value that is no string, and for an execution with query attributes.
func StringParameter(payload, types []byte, index int, caps uint32) ([]byte, bool) {
	params := len(types) / 2
	l, ok := ParseExecute(payload, params, caps)
	if !ok || payload[0] != ComStmtExecute || l.Count != params || index < 0 || index >= params {
		return nil, false
	}
	nulls, c := payload[l.boundAt-(params+7)/8:l.boundAt], cursor{p: payload[l.typesAt:]}
	switch {
	case l.Bound && caps&CapQueryAttributes != 0:
		c.namedTypes(params)
	case l.Bound:
		c.take(2*params, "types")
	}
	for i := 0; i <= index && c.err == nil; i++ {
		if nulls[i/8]>>(i%8)&1 == 1 {
			continue
		}
		size, fixed := fixedSizes[types[2*i]]
		if !fixed {
			n, used, err := ReadLenenc(c.p)
			if err != nil || n > uint64(len(c.p)-used) {
				return nil, false
			}
			c.take(used, "length")
			size = int(n)
		}
		if value := c.take(size, "value"); i == index {
			return value, c.err == nil && types[2*i] >= firstStringType
		}
	}
	return nil, false
}
