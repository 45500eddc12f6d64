package api

import (
	"fmt"
	"strings"
	"testing"
)

func TestMonitorDefaults(t *testing.T) {
	r := MonitorPutRequest{
		Proxies: []MonitorProxy{{Name: "Proxy #12"}, {Name: "b", Address: "::1"}},
		Hosts:   []MonitorHost{{Name: "db 1", Address: "db", Allow: []string{"::ffff:10.0.0.1", " 10.1.2.3/16"}}},
		Items:   []MonitorItem{{Host: "h", Key: `k[/,,"a,\"b]", [x,"y"],{$M}]`}},
		Rules:   []MonitorRule{{Name: "r", Proxy: "Proxy #12", Range: "10.0.0-3.1-20, 10.1.0.0/16,::1", Checks: []MonitorCheck{{Type: "tcp", Ports: "22,80-90"}}}},
	}
	for range 2 { // zeroctl normalizes, and the leader does so again
		err := r.Normalize()
		got := fmt.Sprintln(r.Proxies[0].Allow, r.Proxies[1].Address, r.Hosts[0].Address, r.Hosts[0].Allow, r.Items[0].Type, r.Items[0].DelayS)
		if err != nil || got != "[127.0.0.0/8 ::1/128] [::1]:10051 db:10050 [10.0.0.1/32 10.1.0.0/16] agent 60\n" {
			t.Error(got, err)
		}
	}
}

func TestMonitorSyntax(t *testing.T) {
	for text, object := range map[string]interface{ Normalize() error }{
		"inner spaces":   &MonitorProxy{Name: "a/b"},
		"host:port":      &MonitorProxy{Name: "a", Address: "b:0"},
		"own intervals":  &MonitorProxy{Name: "a", DataEveryS: 5},
		"IP address":     &MonitorHost{Name: "a", Allow: []string{"example.test"}},
		"needs a proxy":  &MonitorHost{Name: "a", Datasource: "a:1"},
		"want a key":     &MonitorItem{Host: "h", Key: "{$RUN}[id]"},
		"agent.ping":     &MonitorItem{Host: "h", Key: `k["open]`},
		"one line":       &MonitorItem{Host: "h", Key: "k[\n]"},
		"no step":        &MonitorItem{Host: "h", Key: "k", Steps: []MonitorStep{{Type: "javascript"}}},
		"want 2":         &MonitorItem{Host: "h", Key: "k", Steps: []MonitorStep{{Type: "regex"}}},
		"-1 s":           &MonitorItem{Host: "h", Key: "k", DelayS: -1},
		"single quotes":  &MonitorMacro{Name: "{}"},
		"name of a file": &MonitorMacro{Name: "{$A}", Secret: "../hunter2"},
		"65,536":         &MonitorRule{Name: "r", Proxy: "p", Range: "::/0"},
		"ports":          &MonitorRule{Name: "r", Proxy: "p", Range: "10.0.0.1", Checks: []MonitorCheck{{Type: "tcp", Ports: "9-1"}}},
		"either":         &MonitorTaskRequest{Host: "h", Key: "k", Command: "c"},
		"both keys":      &MonitorTaskRequest{Host: "h", Command: "c", Via: "ssh", Username: "u", PublicKeySecret: "k"},
		"twice":          &MonitorPutRequest{Hosts: []MonitorHost{{Name: "a"}, {Name: "a"}}},
	} {
		if code, msg := CodeOf(object.Normalize()); code != BadRequest || !strings.Contains(msg, text) || strings.Contains(msg, "hunter2") {
			t.Errorf("%+v: code %d, %q, want %q", object, code, msg, text)
		}
	}
}
