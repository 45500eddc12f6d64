package storage

import "testing"

func TestS3KeyLosesItsByteOrderMark(t *testing.T) {
	s := Settings{secretKey: "${env:KEY}"}
	cfg, err := s.resolve(func(string) (string, bool) { return "\ufeffhush\r\n", true }, false)
	if err != nil || cfg.SecretAccessKey != "hush" {
		t.Errorf("%q, %v", cfg.SecretAccessKey, err)
	}
}
