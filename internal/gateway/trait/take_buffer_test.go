package trait

import (
	"slices"
	"testing"
	"time"
)

// Otherwise, a part of another caller's prompt would be stored as the name of a tool.
func TestFingerprintBody_KeepsNothingOfTheBuffer(t *testing.T) {
	s := New(Config{Requests: 100, KeepPrompts: time.Hour})
	s.terms.Store(&terms{})
	body := []byte(`{"messages":[{"role":"assistant","tool_calls":[{"id":"1","type":"function","function":{"name":"send_email","arguments":"{}"}}]}]}`)
	buffer := s.copyBody(Body{JSON: body}, false)
	prompt := &Prompt{body: buffer}
	s.fingerprintBody(prompt)

	clear(buffer.JSON) // The next request overwrites it.
	if !slices.Equal(prompt.called, []string{"send_email"}) {
		t.Errorf("the called tools are %q", prompt.called)
	}
}
