package zabbix

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// inParts reads a frame like a keeper, and returns its whole message. peak is the most that the budget held at a part.
func inParts(frame []byte, maxSize int) (whole *Message, peak int, err error) {
	l, history := Limits{MaxSize: maxSize, Budget: NewBudget(2 * maxSize)}, []Value(nil)
	f, err := readInParts(bytes.NewReader(frame), l, func(m *Message) error {
		history, peak = append(history, m.History...), max(peak, l.Budget.Used())
		return nil
	})
	if err == nil {
		if whole, err = Parse(f.Body); err == nil {
			whole.History = append(history, whole.History...)
		}
		f.Release()
	}
	if used := l.Budget.Used(); used != 0 {
		panic(fmt.Sprint("the budget still holds ", used))
	}
	return whole, peak, err
}

func batchOf(t testing.TB, texts ...string) []byte {
	m := &Message{Request: ProxyData, Host: `"history data":[`, Availability: []Availability{{InterfaceID: 1}, {InterfaceID: 2}}, More: 1, Version: "6.0.14"}
	for i := range texts {
		m.History = append(m.History, Value{ID: uint64(i + 1), ItemID: 7, Clock: 1, Value: &texts[i]})
	}
	body, err := Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

func TestPartsGiveWhatOneFrameWould(t *testing.T) {
	const maxSize = 16 << 10
	for seed := range uint64(12) {
		random, texts := rand.New(rand.NewPCG(seed, 0)), make([]string, 300)
		alphabet := []rune(`"\,[]{}ä:u` + "\x01\n")[:1+seed] // few letters compress well
		for i := range texts {
			text := make([]rune, random.IntN(600))
			for j := range text {
				text[j] = alphabet[random.IntN(len(alphabet))]
			}
			texts[i] = string(text)
		}
		body := batchOf(t, texts...)
		want, err := Parse(body)
		if err != nil {
			t.Fatal(err)
		}
		for _, flags := range []Flags{Plain, Compressed} {
			got, peak, err := inParts(Encode(flags, body), maxSize)
			if err != nil || !reflect.DeepEqual(got, want) || peak > maxSize {
				t.Fatalf("seed %d, flags %d: the message differs, the peak of %d bytes is too high, or: %v", seed, flags, peak, err)
			}
		}
	}
}

func TestPartsCutALongTextBetweenEscapes(t *testing.T) {
	const maxSize = maxText + 1<<10
	for letter, encoded := range map[string]int{"a": 1, "\x01": longestEscape, `\`: 2, `"`: 2, "ä": 2} {
		for shift := range encoded {
			text := strings.Repeat("x", shift) + strings.Repeat(letter, maxSize/encoded)
			m, _, err := inParts(Encode(Plain, batchOf(t, text, "next")), maxSize)
			if err != nil || len(m.History) != 2 || !strings.HasPrefix(*m.History[0].Value, text[:64<<10]) || *m.History[1].Value != "next" {
				t.Fatalf("%q after %d bytes: the values differ, or: %v", letter, shift, err)
			}
		}
	}
}

func TestPartsOfBadFrames(t *testing.T) {
	body := batchOf(t, strings.Fields(strings.Repeat("value ", 2000))...)
	plain, packed := Encode(Plain, body), Encode(Compressed, body)
	flipped := func(frame []byte, at int, bit byte) []byte {
		frame = bytes.Clone(frame)
		frame[at] ^= bit
		return frame
	}
	for name, c := range map[string]struct {
		frame []byte
		want  error
	}{
		"truncated":            {plain[:len(plain)-1], ErrFrame},
		"truncated zlib":       {packed[:len(packed)-1], ErrFrame},
		"wrong checksum":       {flipped(packed, len(packed)-1, 1), ErrFrame},
		"wrong size":           {flipped(packed, 9, 1), ErrFrame},
		"above Zabbix's limit": {flipped(packed, 12, 0x80), ErrTooLarge},
		"another list":         {Encode(Compressed, bytes.ReplaceAll(body, []byte("history"), []byte("discovery"))), ErrTooLarge},
		"not JSON":             {Encode(Plain, bytes.Replace(body, []byte(`"id":9,`), []byte(`"id"9,`), 1)), ErrMessage},
	} {
		if _, _, err := inParts(c.frame, 16<<10); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
	if _, err := readInParts(bytes.NewReader(packed), Limits{MaxSize: 16 << 10}, func(*Message) error { return io.ErrShortWrite }); err != io.ErrShortWrite {
		t.Errorf("a part that was not taken gives %v", err)
	}
}

func FuzzParts(f *testing.F) {
	f.Add(batchOf(f, "a", `\"`, "],", "b", "c", "d"))
	f.Add([]byte(`{"history data":[1,[,]],"history data" : [{"itemid":1},{"itemid":2}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		want, bad := Parse(body)
		got, _, err := inParts(Encode(Plain, body), max(len(body)-1, 1))
		if bad == nil && err == nil && len(got.History) < len(want.History) {
			t.Errorf("%d of %d records arrived", len(got.History), len(want.History))
		}
	})
}
