package zabbix

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

type capture struct {
	file  string
	Flags Flags
	JSON  json.RawMessage
	Hex   string `json:"raw_hex"`
}

func captures(t testing.TB) (all []capture) {
	files, err := os.ReadDir("testdata/exchanges")
	must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join("testdata/exchanges", file.Name()))
		must(t, err)
		var frames []capture
		must(t, json.Unmarshal([]byte("["+strings.Trim(string(text), "[]\n")+"]"), &frames))
		for _, c := range frames {
			if c.JSON == nil {
				c.JSON = text
			}
			var body bytes.Buffer
			must(t, json.Compact(&body, c.JSON))
			c.file, c.JSON = file.Name(), body.Bytes()
			all = append(all, c)
		}
	}
	return all
}

func TestCapturedFrames(t *testing.T) {
	for _, c := range captures(t) {
		if c.Hex == "" {
			continue
		}
		raw, err := hex.DecodeString(c.Hex)
		must(t, err)
		f, err := Read(bytes.NewReader(raw), Limits{})
		must(t, err)
		var got, want any
		must(t, json.Unmarshal(f.Body, &got))
		must(t, json.Unmarshal(c.JSON, &want))
		if f.Flags != c.Flags || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: flags %d, body %s", c.file, f.Flags, f.Body)
		}
		// Two zlib libraries compress the same body to different bytes.
		if f.Flags == Plain && !bytes.Equal(Encode(f.Flags, f.Body), raw) {
			t.Errorf("%s: the encoded frame differs", c.file)
		}
	}
}

func TestCapturedBodiesEncodeToTheSameBytes(t *testing.T) {
	for _, c := range captures(t) {
		var parsed any
		var err error
		want := strings.ReplaceAll(string(c.JSON), `"dcheck":null`, `"dcheck":0`) // Zabbix reads both alike
		switch {
		case c.file == "passive-config-top-level-refused.json":
			continue
		case strings.HasPrefix(c.file, "active-config-response"):
			want = strings.Replace(want, `,"macro.secrets":{}`, "", 1)
			parsed, err = ParseConfig(c.JSON)
		default:
			parsed, err = Parse(c.JSON)
		}
		must(t, err)
		if got, err := Marshal(parsed); err != nil || string(got) != want {
			t.Errorf("%s: %v\n got %s\nwant %s", c.file, err, got, want)
		}
	}
}

// FuzzDecode takes its input both as a frame and as a body.
func FuzzDecode(f *testing.F) {
	for body := range tolerated {
		f.Add([]byte(body))
		f.Add(Encode(Plain, []byte(body)))
		f.Add(packed(7, int64(len(body)), []byte(body)))
	}
	f.Add([]byte(`{"t":{"fields":["a","b","c"],"data":[[1,"x",null]]}}`))
	f.Fuzz(func(t *testing.T, input []byte) {
		limits := Limits{MaxSize: 1 << 16, Budget: NewBudget(1 << 17)}
		if frame, err := Read(bytes.NewReader(input), limits); err == nil {
			input = frame.Body
			frame.Release()
		}
		if used := limits.Budget.Used(); used != 0 {
			t.Errorf("%d bytes remain charged", used)
		}
		checkStable(t, input, Parse)
		checkStable(t, input, ParseConfig)
	})
}

// checkStable checks that a second round of decoding and encoding changes nothing.
func checkStable[T any](t *testing.T, body []byte, parse func([]byte) (T, error)) {
	v, err := parse(body)
	if err != nil {
		return
	}
	first, err := Marshal(v)
	must(t, err)
	v, err = parse(first)
	must(t, err)
	if second, err := Marshal(v); err != nil || !bytes.Equal(first, second) {
		t.Errorf("%s became %s: %v", first, second, err)
	}
}
