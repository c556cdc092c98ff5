package config

import (
	"strings"
	"testing"
)

func TestBootstrap_BadSettings(t *testing.T) {
	t.Parallel()
	for path, value := range map[string]string{"control.join_secret": "hunter2", "control.initial_token": "op_hunter2", "gateway.join_url": "http://control:7070", "gateway.join": "aj1_hunter2"} {
		flags := map[string]string{"control.join_secret": strings.Repeat("s", 32), "gateway.join_url": "https://control:7070"}
		flags[path] = value
		c, err := Load(Options{Flags: flags})
		if err == nil {
			err = c.Check()
		}
		if err == nil || !strings.Contains(err.Error(), path) || strings.Contains(err.Error()+Redact(path, value), "hunter2") {
			t.Errorf("%s: want an error that names the setting and shows no secret, got %v", path, err)
		}
	}
}
