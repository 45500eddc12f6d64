package console

import (
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Messages is the page of what the keepers have sent to receivers.
type Messages struct {
	Messages List[api.Event] `json:"messages" doc:"newest first; the detail is the title, and the subject names the receivers"`
	Failing  []api.Finding   `json:"failing" doc:"the receivers that take no messages now"`
}

func loadMessages(r *request) (*Messages, error) {
	log, err := r.newestEvents(api.EventListRequest{Last: lastEvents, Request: "Message"})
	if err != nil {
		return nil, err
	}
	failing := keep(r.findings, func(f api.Finding) bool { return f.Kind == string(finding.ReceiverFailing) })
	return &Messages{listOf(log.Events, lastEvents, log.Full, nil), failing}, nil
}
