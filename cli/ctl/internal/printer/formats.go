package printer

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
)

// renderer writes answers and errors in one format.
type renderer interface {
	// Answer shows an answer on the standard output.
	Answer(v Output) error
	// Failure shows an error without an answer.
	Failure(err error)
}

func (p *Printer) renderer() renderer {
	if p.Format == JSON {
		return &jsonRenderer{out: p.streams.Out, err: p.streams.Err}
	}
	return &tableRenderer{p}
}

// tableRenderer writes for people: answers to stdout, errors to stderr.
type tableRenderer struct{ *Printer }

func (p *tableRenderer) Answer(v Output) error {
	t := p.Writer(p.streams.Out, p.streams.Color(p.streams.OutTTY))
	v.Text(t)
	if err := t.Flush(); err != nil {
		return fmt.Errorf("write the answer: %w", err)
	}
	return nil
}

func (p *tableRenderer) Failure(err error) {
	complain(p.streams.Err, p.Named(PlainWords(err.Error())), err)
}

// Complain prints an error and its advice.
func Complain(w io.Writer, err error) { complain(w, PlainWords(err.Error()), err) }

func complain(w io.Writer, message string, err error) {
	fmt.Fprintf(w, "zeroctl: %v\n", text.Printable(message, true))
	if hint := exit.Advice(err); hint != "" {
		fmt.Fprintln(w, hint)
	}
}

// jsonRenderer writes one JSON object to stdout, errors included.
type jsonRenderer struct{ out, err io.Writer }

// jsonError is the member "error".
type jsonError struct {
	Code    int32  `json:"code"`
	Message string `json:"message"`
	Exit    int    `json:"exit"`
}

func errorBody(err error) jsonError {
	return jsonError{Code: int32(exit.APICode(err)), Message: err.Error(), Exit: exit.Of(err)}
}

func (p *jsonRenderer) Answer(v Output) error {
	if v.Err == nil {
		return p.write(v.JSON)
	}
	// The answer's own members in their order, then the error's.
	body, err := Encode(v.JSON)
	if err != nil {
		return fmt.Errorf("write the answer: %w", err)
	}
	failure, err := Encode(map[string]jsonError{"error": errorBody(v.Err)})
	if err != nil {
		return fmt.Errorf("write the answer: %w", err)
	}
	if len(body) > len("{}") {
		body = append(append(body[:len(body)-1], ','), failure[1:]...)
	} else {
		body = failure
	}
	return p.write(json.RawMessage(body))
}

func (p *jsonRenderer) Failure(err error) {
	if werr := p.write(map[string]jsonError{"error": errorBody(err)}); werr != nil {
		Complain(p.err, err)
		Complain(p.err, werr)
	}
}

func (p *jsonRenderer) write(v any) error {
	body, err := Encode(v)
	if err != nil {
		return fmt.Errorf("write the answer: %w", err)
	}
	var out bytes.Buffer
	if err := json.Indent(&out, body, "", "  "); err != nil {
		return fmt.Errorf("write the answer: %w", err)
	}
	out.WriteByte('\n')
	if _, err := p.out.Write(out.Bytes()); err != nil {
		return fmt.Errorf("write the answer: %w", err)
	}
	return nil
}

// Encode marshals v without HTML escaping.
func Encode(v any) ([]byte, error) {
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(out.Bytes(), []byte("\n")), nil
}

func (e *ShownError) Error() string { return e.Err.Error() }

func (e *ShownError) Unwrap() error { return e.Err }
