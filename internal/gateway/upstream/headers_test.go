package upstream

import "testing"

func TestCheckKeyHeader(t *testing.T) {
	for name, ok := range map[string]bool{"": true, "api-key": true, "X-Team-Key": true, "authorization": true, "host": false, "a b": false, "andon-org": false, "Content-Length": false, "content-type": false, "cookie": false} {
		if err := CheckKeyHeader(name); (err == nil) != ok {
			t.Errorf("%q: %v", name, err)
		}
	}
}
