package outcome

import (
	"encoding/binary"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// maxDiagnostics bounds the saved warnings of a session, in bytes. MySQL's default max_error_count always fits.
const maxDiagnostics = 1 << 20

// diagnostics is a copy of SHOW WARNINGS.
type diagnostics struct {
	rows             [][][]byte // level, code and message
	warnings, errors int        // @@warning_count and @@error_count
	failure          *packet.Error
}

// readDiagnostics copies the warnings. count is their number if that is known, which can exceed the rows.
func readDiagnostics(b *backend.Conn, count int) (*diagnostics, error) {
	if err := b.Write(packet.AppendQuery(nil, b.Caps, "SHOW WARNINGS")); err != nil {
		return nil, err
	}
	d, size := &diagnostics{}, 0
	_, _, err := readWarnings(b, func(payload []byte) {
		row := packet.SplitRow(payload)
		if len(row) != 3 {
			return
		}
		d.warnings++
		if isError(row) {
			d.errors++
		}
		if size += len(payload); size <= maxDiagnostics {
			d.rows = append(d.rows, row)
		}
	})
	d.warnings = max(d.warnings, count)
	return d, err
}

func isError(row [][]byte) bool { return string(row[0]) == "Error" }

// readWarnings reads the answer to SHOW WARNINGS. It returns the payloads before the rows, and the last, which may be an ERR.
func readWarnings(b *backend.Conn, row func([]byte)) (head [][]byte, end []byte, _ error) {
	for {
		p, _, err := b.ReadPayload(packet.MaxLoginPacket)
		switch {
		case err != nil:
			return nil, nil, err
		case len(p) == 0:
			return nil, nil, fmt.Errorf("%w: empty packet", packet.ErrMalformed)
		case p[0] == packet.HeadERR:
			return head, p, nil
		case len(head) <= b.Definitions(3):
			head = append(head, p)
		case p[0] == packet.HeadEOF:
			return head, p, nil
		default:
			row(p)
		}
	}
}

var showsWarnings = regexp.MustCompile(`(?i)^SHOW (WARNINGS|ERRORS) (?:LIMIT (?:(\d+) , )?(\d+) (?:OFFSET (\d+) )?)?$`)

// ReplaceWarnings runs between the sending of a command and the relay of its answer. If the command is SHOW WARNINGS or
// SHOW ERRORS, it puts the saved rows into that answer. prepared asks for the binary format.
func (l *Leftovers) ReplaceWarnings(b *backend.Conn, t Text, prepared bool) error {
	if l.diagnostics == nil {
		return nil
	}
	m := showsWarnings.FindStringSubmatch(t.plain())
	if m == nil {
		return nil
	}
	payloads, end, err := readWarnings(b, func([]byte) {})
	if err != nil {
		return err
	}
	skip, limit := numberOr(m[2]+m[4], 0), numberOr(m[3], len(l.diagnostics.rows))
	for _, row := range l.diagnostics.rows {
		if end[0] == packet.HeadERR || strings.EqualFold(m[1], "ERRORS") && !isError(row) {
			continue
		}
		if skip--; skip < 0 && limit > 0 {
			payloads, limit = append(payloads, encodeWarning(row, prepared)), limit-1
		}
	}
	var out []byte
	for i, p := range append(payloads, end) {
		out = packet.AppendPacket(out, byte(i+1), p)
	}
	b.PutBack(out)
	return nil
}

func numberOr(text string, otherwise int) int {
	if n, err := strconv.Atoi(text); err == nil {
		return n
	}
	return otherwise
}

func encodeWarning(row [][]byte, prepared bool) []byte {
	if !prepared {
		return appendString(appendString(appendString(nil, row[0]), row[1]), row[2])
	}
	p := appendString([]byte{0, 0}, row[0]) // after the header, and the bitmap of NULLs
	return appendString(binary.LittleEndian.AppendUint32(p, uint32(numberOr(string(row[1]), 0))), row[2])
}
