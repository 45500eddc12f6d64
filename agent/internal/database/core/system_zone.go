package core

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// SystemZone is the time zone of a server's process, which time_zone=SYSTEM selects. The server tells only an abbreviation,
// so the offsets are measured.
type SystemZone struct {
	Name string `json:"name"` // system_time_zone
	// Offsets has an entry "TIME:OFFSET" for 1970 and for each change. Both are seconds, and a space separates the entries.
	Offsets string `json:"offsets"`
}

// zoneStep is shorter than the time between any two changes of a zone's offset. zoneSamples such steps cover TIMESTAMP's range.
const (
	zoneStep    = 3 * 24 * 3600
	zoneSamples = 1 << 32 / zoneStep
)

// zoneTimeout bounds one query of the samples. That is real work for a busy server, and its failure ends a backup or a clone.
const zoneTimeout = time.Minute

type zoneOffset struct{ at, offset int64 }

// ZoneOffsets samples the system's zone, and narrows each change down to its second.
// selecting begins a SELECT that runs in that zone, and returns any number of rows.
func (c *Session) ZoneOffsets(ctx context.Context, selecting string) (string, error) {
	const digit = "(SELECT 0 n UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 UNION SELECT 6 UNION SELECT 7)"
	const number = "a.n + 8*b.n + 64*c.n + 512*d.n + 4096*e.n"
	samples, err := c.offsetsAt(ctx, selecting, fmt.Sprintf("SELECT %d * (%s) AS t FROM %[3]s a, %[3]s b, %[3]s c, %[3]s d, %[3]s e WHERE %[2]s < %[4]d",
		zoneStep, number, digit, zoneSamples))
	if err != nil {
		return "", err
	}
	if len(samples) == 0 {
		return "", errors.New("measure the system's time zone: FROM_UNIXTIME gives no time")
	}
	changes := slices.CompactFunc(samples, func(a, b zoneOffset) bool { return a.offset == b.offset })
	// Each change moves back by halving steps, for as long as the earlier time has the same offset.
	for step := int64(1 << 17); step > 0 && len(changes) > 1; step /= 2 {
		var times []string
		for _, change := range changes[1:] {
			times = append(times, fmt.Sprintf("SELECT %d AS t", change.at-step))
		}
		earlier, err := c.offsetsAt(ctx, selecting, strings.Join(times, " UNION ALL "))
		if err != nil {
			return "", err
		}
		for i, change := range changes {
			if moved := (zoneOffset{change.at - step, change.offset}); slices.Contains(earlier, moved) {
				changes[i] = moved
			}
		}
	}
	var entries []string
	for _, change := range changes {
		entries = append(entries, fmt.Sprintf("%d:%d", change.at, change.offset))
	}
	return strings.Join(entries, " "), nil
}

// offsetsAt returns the offsets at the times of a query's column t, in order. It omits times beyond the server's range.
func (c *Session) offsetsAt(ctx context.Context, selecting, times string) (list []zoneOffset, err error) {
	patient := *c
	patient.Timeout = zoneTimeout
	err = patient.Each(ctx, "measure the system's time zone",
		selecting+" t, TIMESTAMPDIFF(SECOND, '1970-01-01', FROM_UNIXTIME(t)) - t AS o FROM ("+times+") times HAVING o IS NOT NULL ORDER BY t",
		func(r Record) error {
			offset, err := strconv.ParseInt(r["o"], 10, 32)
			list = append(list, zoneOffset{int64(r.Uint("t")), offset})
			return err
		})
	return list, err
}

// File returns the zone in the format TZif, version 2, for the environment variable TZ.
func (z SystemZone) File() ([]byte, error) {
	var times, indexes, types []byte
	var offsets []int32
	for entry := range strings.SplitSeq(z.Offsets, " ") {
		var at int64
		var offset int32
		if _, err := fmt.Sscanf(entry, "%d:%d", &at, &offset); err != nil || len(offsets) > 255 {
			return nil, fmt.Errorf("the system's time zone has the unusable entry %.40q", entry)
		}
		if !slices.Contains(offsets, offset) {
			offsets = append(offsets, offset)
			types = append(binary.BigEndian.AppendUint32(types, uint32(offset)), 0, 0) // no summer time, and the first name
		}
		times, indexes = binary.BigEndian.AppendUint64(times, uint64(at)), append(indexes, byte(slices.Index(offsets, offset)))
	}
	name := []byte(z.Name + "\x00")
	header := func(changes, types int) []byte {
		h := append([]byte("TZif2"), make([]byte, 15+3*4)...) // no indicators, and no leap seconds
		for _, count := range []int{changes, types, len(name)} {
			h = binary.BigEndian.AppendUint32(h, uint32(count))
		}
		return h
	}
	// Readers of version 2 skip the first block. The empty rule at the end keeps the last offset.
	return slices.Concat(header(0, 1), types[:6], name, header(len(indexes), len(offsets)), times, indexes, types, name, []byte("\n\n")), nil
}
