package auth

import "testing"

func TestSameToken(t *testing.T) {
	for pair, same := range map[[2]string]bool{
		{"key", "key"}: true, {"\ufeffkey", "key"}: true, {"\ufeffkey", "\ufeffkey"}: true,
		{"key", "Key"}: false, {"key", ""}: false, {"", ""}: false, {"\ufeff", ""}: false,
	} {
		if SameToken(pair[0], pair[1]) != same || SameToken(pair[1], pair[0]) != same {
			t.Errorf("%q: want %v", pair, same)
		}
	}
}
