package wire

import "context"

// Sink sends the parts of one stream and does not retain them. Do not use a Sink after its StreamFunc returns.
type Sink struct {
	inv *Invoker
	ctx context.Context // the stream's
	id  uint64
}

// Send sends a part and waits for a peer that reads slowly. An empty part is not sent.
func (s *Sink) Send(part []byte) error {
	if len(part) == 0 {
		return s.ctx.Err()
	}
	for {
		n := min(len(part), fullPart)
		if err := s.put(&Message{Kind: KindPart, More: true, ID: s.id, Data: part[:n]}); err != nil {
			return err
		}
		part = part[n:]
		if n < fullPart {
			return nil
		}
	}
}

func (s *Sink) put(m *Message) error {
	if err := s.ctx.Err(); err != nil {
		return err
	}
	if _, err := s.inv.out.put(s.ctx, m, leisurely, false); err != nil {
		return err
	}
	return s.inv.out.flush()
}

// Offer sends a part unless it would block, and reports whether it did. One goroutine can thus serve many streams
// and leave the slow streams to Send.
func (s *Sink) Offer(part []byte) bool {
	if s.ctx.Err() != nil || len(part) >= fullPart {
		return false
	}
	return len(part) == 0 || s.inv.out.offer(&Message{Kind: KindPart, More: true, ID: s.id, Data: part})
}
