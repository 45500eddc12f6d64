package main

import (
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// message is a part of what a webhook gets.
type message struct {
	Event, Title string
	Urgent       bool
	Time         time.Time
}

// state returns what the title says of the host group's availability, or nothing if the message is about something else.
func (m message) state() string {
	_, said, _ := strings.Cut(m.Title, "orders: ")
	state, _, _ := strings.Cut(said, ",")
	if slices.Contains([]string{"well", "degraded", "writes unknown", "no writes"}, state) {
		return state
	}
	return ""
}

// inbox is a webhook on the applications' host.
type inbox struct {
	url     string
	server  *http.Server
	serving sync.WaitGroup
	failure error // of Serve

	mu       sync.Mutex
	messages []message
}

func openInbox() (*inbox, error) {
	listener, err := net.Listen("tcp", "10.0.0.254:0")
	if err != nil {
		return nil, err
	}
	in := &inbox{url: "http://" + listener.Addr().String() + "/"}
	in.server = &http.Server{Handler: in, ReadTimeout: requestTimeout}
	in.serving.Go(func() {
		if err := in.server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			in.failure = err
		}
	})
	return in, nil
}

func (in *inbox) close() error {
	err := in.server.Close()
	in.serving.Wait()
	return errors.Join(err, in.failure)
}

// ServeHTTP keeps every message but a test.
func (in *inbox) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	var m message
	if err := json.NewDecoder(io.LimitReader(req.Body, 1<<20)).Decode(&m); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if m.Event != "test" {
		in.messages = append(in.messages, m)
	}
}

// since returns the messages that were made after a moment, in the order of their arrival.
func (in *inbox) since(moment time.Time) []message {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(in.messages), func(m message) bool { return m.Time.Before(moment.Truncate(time.Second)) })
}
