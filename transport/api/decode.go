package api

import (
	"bytes"
	"encoding/json"
)

// Decode reads a request's JSON body into a struct. The fields in required must be present. An empty body
// counts as {}. Unknown fields are ignored, because the sender may be newer. Errors have the code
// BadRequest.
func Decode(name string, body []byte, required []string, into any) error {
	if len(bytes.TrimSpace(body)) == 0 {
		body = []byte("{}")
	}
	if len(required) == 0 && body[0] == '{' && json.Unmarshal(body, into) == nil {
		return nil // in one pass; the second below words a failure
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(body, &members); err != nil {
		return Errorf(BadRequest, "%s: the body is not a JSON object: %v", name, err)
	}
	for _, member := range required {
		if value, ok := members[member]; !ok || string(value) == "null" {
			return Errorf(BadRequest, "%s: the body misses %q", name, member)
		}
	}
	if err := json.Unmarshal(body, into); err != nil {
		return Errorf(BadRequest, "%s: the body does not fit: %v", name, err)
	}
	return nil
}
