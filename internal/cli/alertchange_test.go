package cli

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

const chatURL = "https://chat.example.com/services/hidden"

func TestAlerts_CreateAndDelete(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).
			on("POST /alerts", 201, `{"endpoint":{"name":"chat","kind":"teams"},"warnings":["Links work only on this machine."],
			"message":{"name":"chat","delivered":true,"status":202,"took_ms":3,"caveat":"Acceptance proves no delivery."}}`).
			on("DELETE /alerts/chat", 200, `{"endpoint":{"name":"chat"},"message":{"error":"it answered 503"}}`)
		args := strings.Fields("alerts create chat --kind Teams --secret-file - --events case,hold --details")
		created := runWith(t, term.Env{Args: args, Lookup: at(f.URL, token), Stdin: strings.NewReader(chatURL + "\r\n")})
		created.want(t, 0, "Acceptance proves no delivery.", "warning: Links work", "undo: andon alerts delete chat")
		sent := fmt.Sprint(f.sent("POST /alerts"))
		for _, want := range []string{chatURL, "teams", "hold", "details"} {
			if !strings.Contains(sent, want) {
				t.Errorf("the request lacks %s: %s", want, sent)
			}
		}
		f.run(t, "alerts", "delete", "chat").want(t, 0, "Deleted destination chat", "could not tell...503")
	})
}

func TestAlerts_MistakesDoNotRepeatTheSecret(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /alerts", 403, `{"status":403,"code":"forbidden","title":"no","allowed":["administrator"]}`)
		for _, line := range []string{
			"create chat --kind slack --url URL",
			"create chat --url URL",
			"create --kind slack --url URL",
			"create chat URL --kind slack",
			"create URL --kind slack",
			"create chat --kind URL",
			"create chat --kind slack --secret-file URL",
			"create chat --kind slack --secret=URL",
			"create chat --kind slack --url URL --url URL2",
			"add chat --kind slack --url URL",
			"test URL",
			"delete URL",
		} {
			for _, format := range []string{"text", "json"} {
				got := f.run(t, strings.Fields("alerts "+strings.ReplaceAll(line, "URL", chatURL)+" -o "+format)...)
				if got.code == 0 || strings.Contains(got.out+got.err, "hidden") {
					t.Errorf("%s: %+v", line, got)
				}
			}
		}
	})
}
