package main

import (
	"math"
	"testing"
	"time"
)

func TestUsageBetweenTwoReadings(t *testing.T) {
	began := time.Unix(0, 0)
	before, err := parseReading("zeroagent cpu 1000000\nzeroagent a>b 5000\nzeroagent gone>b 900\nmysql disk 0\nhost sent 10000\n", began)
	if err != nil {
		t.Fatal(err)
	}
	after, err := parseReading("zeroagent cpu 1400000\nzeroagent a>b 25000\nzeroagent new>b 700\nzeroagent memory 2048\nzeroagent memory 2048\n"+
		"mysql disk 20000\nhost sent 50000\n", began.Add(10*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	found := usages{}
	found.add(before, after, 2)
	for name, pair := range map[string][2]float64{
		"the agent's processor time":            {found["zeroagent"].CPU, 2},
		"the memory of the agent and its guard": {found["zeroagent"].Memory, 2},
		"the agent's traffic":                   {found["zeroagent"].Sent, 86.4},
		"the traffic of short connections":      {found[shortLived].Sent, 86.4},
		"all traffic":                           {found.total().Sent, 172.8},
		"the server's writes":                   {found[serverDaemon].Written, 86.4},
	} {
		if math.Abs(pair[0]-pair[1]) > 1e-9 {
			t.Errorf("%s: %v, want %v", name, pair[0], pair[1])
		}
	}
}
