package sections

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// maxListed bounds the keys and data of one page of sections, in bytes.
	maxListed = 4 << 20
	// largeData is the size in bytes from which a section is streamed.
	largeData = 64 << 10
	// pieceSize is the size of one streamed piece, in bytes.
	pieceSize = 16 << 10
)

// list encodes a page while the caller reads it. One connection can request hundreds of pages, which would
// otherwise take gigabytes.
func (f *Feature) list(ctx context.Context, c *rpc.Request[api.SectionListRequest]) (wire.StreamFunc, error) {
	if err := access.Section(c.Caller.Identity, c.Body.Prefix); err != nil {
		return nil, err
	}
	limit, err := feature.Limit(c.Body.Page)
	if err != nil {
		return nil, err
	}
	after, err := readCursor(c.Body.Cursor)
	if err != nil {
		return nil, err
	}
	state, err := feature.Read(ctx, f.env, c)
	if err != nil {
		return nil, err
	}
	return inPieces(ctx, func(out *bufio.Writer) error {
		if _, err := out.WriteString(`{"sections":[`); err != nil {
			return err
		}
		var last *fsm.Section
		next, before := "", ""
		count, size := 0, 0
		for s := range state.SectionsOf(string(c.Body.Prefix), after) {
			var data []byte
			if c.Body.Data {
				data = s.Data
			}
			size += len(s.ID) + len(s.Section) + len(data)
			if last != nil && (count == limit || size > maxListed) {
				next = cursorOf(last)
				break
			}
			if _, err := out.WriteString(before); err != nil {
				return err
			}
			if err := writeSection(out, api.SectionInfo{
				ID: []byte(s.ID), Section: []byte(s.Section), Size: len(s.Data),
				Timestamp: s.Timestamp, Index: s.Index, Version: s.Version, TTL: s.TTL,
			}, data); err != nil {
				return err
			}
			before, last = ",", s
			count++
		}
		_, err := out.WriteString(`],"next":"` + next + `"}`)
		return err
	}), nil
}

// inPieces streams the output of write. The stream ends with the request's context, because a slow client
// keeps an old state in memory.
func inPieces(asked context.Context, write func(*bufio.Writer) error) wire.StreamFunc {
	return func(_ context.Context, to *wire.Sink) error {
		out := bufio.NewWriterSize(rpc.Writer(asked, to), pieceSize)
		if err := write(out); err != nil {
			return err
		}
		return out.Flush()
	}
}

// writeSection writes about as a JSON object, with data added as the last field.
func writeSection(out *bufio.Writer, about any, data []byte) error {
	text, err := json.Marshal(about)
	if err != nil {
		return err
	}
	if len(data) == 0 {
		_, err := out.Write(text)
		return err
	}
	if _, err := out.Write(append(text[:len(text)-1], `,"data":"`...)); err != nil {
		return err
	}
	encoder := base64.NewEncoder(base64.StdEncoding, out)
	if _, err := encoder.Write(data); err != nil {
		return err
	}
	if err := encoder.Close(); err != nil {
		return err
	}
	_, err = out.WriteString(`"}`)
	return err
}

// cursorOf names a section. The cursor stays valid if the section is deleted.
func cursorOf(s *fsm.Section) string {
	return base64.RawURLEncoding.EncodeToString([]byte(s.ID)) + "." + base64.RawURLEncoding.EncodeToString([]byte(s.Section))
}

// readCursor is nil for an empty cursor.
func readCursor(cursor string) (*fsm.SectionKey, error) {
	if cursor == "" {
		return nil, nil
	}
	before, after, _ := strings.Cut(cursor, ".")
	id, err := base64.RawURLEncoding.DecodeString(before)
	section, err2 := base64.RawURLEncoding.DecodeString(after)
	if err != nil || err2 != nil || !strings.Contains(cursor, ".") {
		return nil, api.Errorf(api.BadRequest, "cursor %.64q is not of a list of sections", cursor)
	}
	return &fsm.SectionKey{ID: string(id), Section: string(section)}, nil
}
