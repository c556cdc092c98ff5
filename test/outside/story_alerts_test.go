//go:build slow

package outside

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"
)

// playAlertFlood opens a hundred cases at once. The chat must stay readable, and still learn of the worst one.
func (s *scene) playAlertFlood() error {
	const problems = 100
	messages := make(chan string, 2*problems)
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		messages <- string(body)
	}))
	defer chat.Close()
	destination := object{"name": "team", "kind": "slack", "url": chat.URL, "details": true, "events": list{"case"}}
	if err := s.in.operator.call("POST", "/alerts", destination, nil); err != nil {
		return err
	}
	<-messages // The test of the destination.

	for i := 1; i <= problems; i++ {
		signal := object{"type": "report.customer", "source": "desk", "group": fmt.Sprint("problem-", i), "title": fmt.Sprint("Problem ", i), "severity": "SEV-3"}
		if i == problems {
			signal["severity"] = "SEV-1"
		}
		if err := s.in.operator.call("POST", "/signals", signal, nil); err != nil {
			return err
		}
	}
	var tenth string
	for count := range 10 {
		select {
		case tenth = <-messages:
		case <-time.After(time.Minute + patience):
			return fmt.Errorf("the chat got only %d messages", count)
		}
	}
	if !strings.Contains(tenth, "91 more alerts") || !strings.Contains(tenth, "SEV-1: Problem 100") {
		return fmt.Errorf("the tenth message does not summarize the rest: %s", tenth)
	}
	var listed struct{ Cases []struct{ ID string } }
	if err := s.in.operator.call("GET", "/cases?limit=200", nil, &listed); err != nil {
		return err
	}
	if len(listed.Cases) != problems || len(messages) > 0 {
		return fmt.Errorf("%d cases are listed, and the chat got %d messages after the summary", len(listed.Cases), len(messages))
	}
	return nil
}
