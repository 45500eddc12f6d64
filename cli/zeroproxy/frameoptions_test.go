package main

import (
	"strings"
	"testing"
)

func TestFrameFlags(t *testing.T) {
	for _, c := range []struct {
		want string // the start of the error
		edit func(*options)
	}{
		{"", func(*options) {}},
		{"", func(o *options) { o.frames.sectionsFrom = []string{"none"} }},
		{"", func(o *options) { o.frames.listen, o.frames.advertise = []string{":4885"}, "n1:4885" }},
		{"--cluster is needed", func(o *options) { o.frames.listen = nil }},
		{"--cluster is needed", func(o *options) { o.mysql = ":3306" }},
		{"--frame-listen:", func(o *options) { o.frames.listen = []string{"4885"} }},
		{"--frame-advertise is needed", func(o *options) { o.frames.listen = []string{"[::]:4885"} }},
		{"--frame-advertise:", func(o *options) { o.frames.advertise = "n1" }},
		{"--allow-targets:", func(o *options) { o.frames.allowTargets = []string{"localhost"} }},
		{"--register-rate", func(o *options) { o.frames.registerRate = 0 }},
	} {
		o := &options{name: "n1", data: "data", keepers: []string{"k1:7001"}, frames: frameOptions{listen: []string{"10.0.0.1:4885", ":80"}}}
		app := o.app()
		c.edit(o)
		if err := app.Validate(); (err == nil) != (c.want == "") || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}
