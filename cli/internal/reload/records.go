package reload

import (
	"fmt"

	"github.com/hashicorp/go-hclog"
)

// exportRecords sends a ready successor the records of Part.Export.
func (p *Process) exportRecords(s *successor) error {
	for _, part := range p.parts {
		if part.Export == nil || !s.imports {
			continue
		}
		for _, record := range part.Export() {
			if err := s.peer.send(message{Say: sayRecord, Text: record}); err != nil {
				return fmt.Errorf("pass a record to the new process: %w", err)
			}
		}
	}
	return nil
}

// importRecords returns the predecessor's first message that is no record.
func (p *Process) importRecords(log hclog.Logger) (message, error) {
	for {
		m, err := p.predecessor.receive(0)
		if err != nil || m.Say != sayRecord {
			return m, err
		}
		for _, part := range p.parts {
			if part.Import == nil {
				continue
			}
			if err := part.Import(m.Text); err != nil {
				log.Warn("a record of the old process is left out", "error", err)
			}
		}
	}
}
