package wire

import (
	"context"
	"errors"
	"hash/crc64"
	"slices"
	"strconv"
	"sync"

	"github.com/klauspost/compress/s2"

	"github.com/zerokeeper/zero/transport/api"
)

// The metadata of a repeated request and of its answer. Neither callers nor handlers see them.
const (
	// metaKeep in a request asks the peer to keep the exchange. In an answer it says that the peer has done so.
	metaKeep = "keep"
	// metaBase says that the body or the data is compressed against the kept exchange. In a request it names that.
	metaBase = "base"
)

// repeats reports whether a request and its answer are nearly the same each time, so that only the changes are worth sending.
func repeats(name string) bool { return name == api.AgentHeartbeat || name == api.ProxyHeartbeat }

// exchange is a request's body and its answer's data.
type exchange struct {
	id         string
	body, data []byte
}

var exchangeSums = crc64.MakeTable(crc64.ECMA)

// newExchange names an exchange by its content, so that one name never means two.
func newExchange(body, data []byte) *exchange {
	sum := crc64.Update(crc64.Checksum(body, exchangeSums), exchangeSums, data)
	return &exchange{id: strconv.FormatUint(sum, 36), body: slices.Clone(body), data: slices.Clone(data)}
}

// exchanges holds the last exchange of each repeated request, in one direction of a connection.
type exchanges struct{ byName sync.Map }

// take returns nil if none is kept. A call that fails thus leaves none, and the next one is whole.
func (e *exchanges) take(name string) *exchange {
	kept, _ := e.byName.LoadAndDelete(name)
	last, _ := kept.(*exchange)
	return last
}

// callRepeated sends only the changes since the last exchange, if the peer has said that it keeps that.
func (inv *Invoker) callRepeated(ctx context.Context, name string, meta Meta, body []byte) (*Response, error) {
	meta = meta.With(metaKeep, "")
	base := inv.called.take(name)
	sentMeta, sent := meta, body
	if base != nil && len(body) <= MaxPayload/2 { // a body that is too large must be refused as such
		sentMeta, sent = meta.With(metaBase, base.id), compress(body, base.body)
	}
	resp, err := inv.call(ctx, name, sentMeta, sent)
	if resp != nil && resp.Meta.has(metaBase) && errors.Is(err, api.ErrConflict) { // a concurrent call has replaced the base
		resp, err = inv.call(ctx, name, meta, body)
	}
	if err != nil {
		return resp, err
	}
	if base != nil && resp.Meta.has(metaBase) {
		if resp.Data, err = expand(resp.Data, base.data); err != nil {
			return nil, outcomeUnknown(name, err)
		}
	}
	if resp.Meta.has(metaKeep) {
		inv.called.byName.Store(name, newExchange(body, resp.Data))
	}
	resp.Meta = resp.Meta.without(metaKeep, metaBase)
	return resp, nil
}

// handleRepeated gives the handler the whole request, and answers with the changes since the last exchange.
func (inv *Invoker) handleRepeated(ctx context.Context, req *Request) (_ *Response, err error) {
	base := inv.served.take(req.Name)
	switch id, compressed := req.Meta.Lookup(metaBase); {
	case !compressed:
		base = nil
	case base == nil || base.id != id:
		return &Response{Meta: Meta{{metaBase, id}}}, api.Errorf(api.Conflict, "%s: its base is not kept here: send it whole", req.Name)
	default:
		if req.Body, err = expand(req.Body, base.body); err != nil {
			return nil, api.Errorf(api.BadRequest, "%s: %v", req.Name, err)
		}
	}
	body := req.Body
	req.Meta = req.Meta.without(metaKeep, metaBase)
	resp, err := inv.handle(ctx, req)
	if err != nil || resp == nil || resp.Stream != nil || len(resp.Data) > MaxPayload {
		return resp, err
	}
	inv.served.byName.Store(req.Name, newExchange(body, resp.Data))
	answer := &Response{Data: resp.Data, Meta: resp.Meta.With(metaKeep, "")}
	if base != nil {
		answer.Data, answer.Meta = compress(resp.Data, base.data), answer.Meta.With(metaBase, "")
	}
	return answer, nil
}

// compress returns an S2 block with base as its dictionary. A base of less than 16 bytes is none.
func compress(whole, base []byte) []byte {
	if dict := s2.MakeDict(base, nil); dict != nil {
		//lint:ignore SA1019 S2 is the format on the wire, which older peers read too.
		return dict.Encode(nil, whole)
	}
	//lint:ignore SA1019 As above.
	return s2.Encode(nil, whole)
}

// expand undoes compress.
func expand(block, base []byte) ([]byte, error) {
	if size, err := s2.DecodedLen(block); err == nil && size > MaxPayload {
		return nil, ErrTooLarge
	}
	if dict := s2.MakeDict(base, nil); dict != nil {
		return dict.Decode(nil, block)
	}
	return s2.Decode(nil, block)
}
