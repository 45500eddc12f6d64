package packet

import (
	"bytes"
	"slices"
	"testing"
)

// FuzzStringParameter: any payload gives a part of itself or nothing, and a string is found behind other parameters.
func FuzzStringParameter(f *testing.F) {
	const typeString = 0xfe
	head := []byte{ComStmtExecute, 1, 0, 0, 0, 0, 1, 0, 0, 0}
	f.Add(slices.Concat(head, []byte{0, 1, TypeTiny, 0, typeString, 0, 7, 1, 'l'}), []byte{TypeTiny, 0, typeString, 0}, 1, false)
	f.Add(slices.Concat(head, []byte{1, 0, 1, 'l'}), []byte{TypeLong, 0, typeString, 0}, 1, false)
	f.Add(slices.Concat(head, []byte{1, 0, 1, typeString, 0, 0, 1, 'l'}), []byte{typeString, 0}, 0, true)
	f.Add(slices.Concat(head, []byte{0, 0, 0xfe}, bytes.Repeat([]byte{0xff}, 8)), []byte{typeString, 0}, 0, false)
	f.Add([]byte{ComStmtBulkExecute, 1, 0, 0, 0, 0, 0, 0, 1, 'l'}, []byte{typeString, 0}, 0, false)
	f.Add([]byte{}, []byte{typeString}, -1, true)
	f.Fuzz(func(t *testing.T, payload, types []byte, index int, named bool) {
		caps := uint32(0)
		if named {
			caps = CapQueryAttributes
		}
		if value, ok := StringParameter(payload, types, index, caps); ok && (types[2*index] < firstStringType || !bytes.Contains(payload, value)) {
			t.Fatalf("parameter %d is %q", index, value)
		}

		// A number, a NULL, and then the input as a string.
		name := payload[:min(len(payload), 250)]
		types = []byte{TypeShort, 0, typeString, 0, typeString, 0}
		layout := slices.Concat([]byte{0b010, 1}, types)
		if named {
			layout = []byte{3, 0b010, 1, TypeShort, 0, 0, typeString, 0, 0, typeString, 0, 0}
		}
		whole := slices.Concat(head, layout, []byte{7, 7, byte(len(name))}, name)
		for i := range 4 {
			if value, ok := StringParameter(whole, types, i, caps); ok != (i == 2) || ok && !bytes.Equal(value, name) {
				t.Fatalf("parameter %d of % x is %q, %v", i, whole, value, ok)
			}
		}
		if value, ok := StringParameter(whole[:len(whole)-1], types, 2, caps); ok {
			t.Fatalf("a payload that is cut short gives %q", value)
		}
	})
}
