package packet

import "encoding/binary"

// ColumnType reads the type from a column definition. ext holds the negotiated MariaDB
// capabilities.
func ColumnType(p []byte, ext uint32) (byte, error) {
	c := cursor{p: p}
	for _, field := range []string{"catalog", "schema", "table", "original table", "name", "original name"} {
		c.bytes(field)
	}
	if ext&ExtMetadata != 0 {
		c.bytes("further metadata")
	}
	c.lenenc("length of the fixed part")
	c.u16("character set")
	c.u32("length")
	return c.u8("type"), c.err
}

// ColumnLength reads the length from the fixed fields that end a column definition. An EOF packet gives 0.
func ColumnLength(p []byte) uint32 {
	if len(p) < 10 {
		return 0
	}
	return binary.LittleEndian.Uint32(p[len(p)-10:])
}

// SplitRow splits a text row into its values, with nil for NULL. A malformed row gives no values.
func SplitRow(p []byte) [][]byte {
	var row [][]byte
	c := cursor{p: p}
	for len(c.p) > 0 {
		if c.p[0] == HeadLocalInfile { // NULL
			c.u8("NULL")
			row = append(row, nil)
			continue
		}
		b := c.bytes("value")
		if c.err != nil {
			return nil
		}
		row = append(row, append([]byte{}, b...))
	}
	return row
}
