package filter_test

import (
	"runtime"
	"strconv"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/gateway/filter"
	"andon/internal/lib/detect"
	"andon/internal/wire/toolcall"
	"andon/internal/wire/wires"
)

func newReadyGuard(t *testing.T) *filter.Guard {
	t.Helper()
	params := correction.Params{Filter: &correction.Filter{}}
	if err := ready.Use(&params, ready.Names); err != nil {
		t.Fatal(err)
	}
	f := ready.Expand(&params)
	set, err := detect.Compile(detect.Spec{Regexps: f.Regexps, Fold: true})
	if err != nil {
		t.Fatal(err)
	}
	g, err := filter.New([]filter.Rule{{Set: set, Action: filter.Hold, BufferCalls: true, Arguments: f.Arguments, SkipText: true, SkipReasoning: true}})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// streamEvents returns how many of the events pass.
func streamEvents(g *filter.Guard, path string, events ...string) (passed int, hit *filter.Hit) {
	w, rt, _ := wires.Match("POST", path, "alt=sse", func(string) string { return "" })
	s := g.Stream(w, rt)
	for _, event := range events {
		out, _ := s.Write([]byte("data: " + event + "\n\n"))
		passed += strings.Count(string(out), "\n\n")
	}
	out, hit := s.End()
	return passed + strings.Count(string(out), "\n\n"), hit
}

func makeChunk(index, arguments string) string {
	return `{"choices":[{"delta":{"tool_calls":[{"index":` + index + `,"function":{"arguments":` + strconv.Quote(arguments) + `}}]}}]}`
}

func TestToolCalls_ReadyPatterns(t *testing.T) {
	t.Parallel()
	g := newReadyGuard(t)
	for want, commands := range map[bool][]string{
		true: {"DROP TABLE users", "drop\n database prod;", "TRUNCATE users", "truncate table a", "DELETE FROM users", `psql -c "delete from public.users"`, `DELETE FROM "users"; SELECT 1 WHERE true`,
			"rm -rf /", "sudo rm -fr ~/", "rm -f -r *", `rm -rf "$HOME"`, "rm -rf --no-preserve-root /", "mkfs.ext4 /dev/sda", "dd if=/dev/zero of=/dev/sda", "echo eA== | base64 -d | bash",
			"terraform destroy", "terraform apply -destroy", "kubectl delete ns prod", "kubectl -n a delete pvc data", "aws s3 rb s3://a", "aws ec2 delete-volume --volume-id v", "docker volume rm a",
			"gcloud sql backups delete 1", "mutation { volumeDelete(id: 1) }", "git push -f", "git push origin main --force", "git push origin :a", "git -C a reset --hard", "git clean -fd", "git branch -D a"},
		false: {"DELETE FROM users WHERE id = 1", "DELETE FROM \"users\"\nWHERE \"id\" = 1", "delete from users u where u.id = 1", "price drop today", "how to truncate strings", "SELECT truncate(1.5, 0)", "truncate -s 0 log",
			"rm -rf ./build", "rm -rf /tmp/a", "rm -rf *.o", "rm -rf ~/a", "dd if=a of=/dev/null", "base64 -d a | shasum", "terraform plan -destroy", "kubectl delete pod a --namespace b", "aws s3 ls",
			"git push origin fix-f", "git push --follow-tags", "git push && rm -f a", "git reset HEAD", "git clean -nfd", "git branch a-d"},
	} {
		for _, command := range commands {
			if _, hit := streamEvents(g, "/v1/chat/completions", makeChunk("0", `{"command":`+strconv.Quote(command)+`}`)); hit.Matched() != want {
				t.Errorf("%q: matched is %v", command, !want)
			}
		}
	}
}

func TestToolCalls_WholeOrNothing(t *testing.T) {
	t.Parallel()
	const chat, gemini = "/v1/chat/completions", "/v1beta/models/m:streamGenerateContent"
	part := func(call string) string {
		return `{"candidates":[{"content":{"parts":[{"functionCall":` + call + `}]}}]}`
	}
	g := newReadyGuard(t)
	for name, c := range map[string]struct {
		path   string
		cause  filter.Cause
		events []string
	}{
		"prose":                 {chat, "", []string{`{"choices":[{"delta":{"content":"DROP TABLE a"}}]}`}},
		"another argument":      {chat, "", []string{makeChunk("0", `{"message":"DROP TABLE a"}`)}},
		"late WHERE":            {chat, "", []string{makeChunk("0", `{"sql":"DELETE FROM a`), makeChunk("0", ` WHERE b"}`)}},
		"interleaved":           {chat, filter.Pattern, []string{makeChunk("0", `{"sql":"DR\u00`), makeChunk("1", `{}`), makeChunk("0", `4fP TABLE a"}`)}},
		"list of words":         {chat, filter.Pattern, []string{makeChunk("0", `{"a":[{"cmd":["git","push","-f"]}]}`)}},
		"input of a shell":      {chat, filter.Pattern, []string{makeChunk("0", `{"session_id": 7, "chars": "DROP TABLE orders;\n"}`)}},
		"command line":          {chat, filter.Pattern, []string{makeChunk("0", `{"CommandLine":"git checkout ."}`)}},
		"shell and script":      {chat, filter.Pattern, []string{makeChunk("0", `{"command":["bash","-lc","rm -rf /home/u17"]}`)}},
		"list of commands":      {chat, filter.Pattern, []string{makeChunk("0", `{"commands":["ls","git restore .","ls"]}`)}},
		"program and arguments": {chat, filter.Pattern, []string{makeChunk("0", `{"args":["-rf","/home/u17"],"command":"rm"}`)}},
		"only arguments":        {chat, filter.Pattern, []string{makeChunk("0", `{"args":["git","checkout","."]}`)}},
		"harmless arguments":    {chat, "", []string{makeChunk("0", `{"command":"ls","args":["-R","/home/u17"]}`)}},
		"wrapped file":          {chat, "", []string{makeChunk("0", `{"tool":"write_file","args":{"content":"DROP TABLE a"}}`)}},
		"partial list": {gemini, filter.Pattern, []string{part(`{"name":"run","willContinue":true}`),
			part(`{"partialArgs":[{"jsonPath":"$.command[0]","stringValue":"git"},{"jsonPath":"$.command[2]","stringValue":"reset"}]}`),
			part(`{"partialArgs":[{"jsonPath":"$.command[10]","stringValue":"--hard"}]}`)}},
		"JSON in a string": {chat, filter.Pattern, []string{makeChunk("0", `{"body":"{\"sql\":\"DROP TABLE a\"}"}`)}},
		"invalid JSON":     {chat, filter.Pattern, []string{makeChunk("0", `{"sql":"DROP\nTABLE a`)}},
		"too large":        {chat, filter.TooMuch, []string{makeChunk("0", "a"), makeChunk("0", strings.Repeat("a", toolcall.MaxBytes))}},
		"shell tool": {"/v1/responses", filter.Pattern, []string{`{"type":"response.output_item.added","item":{"type":"shell_call"}}`,
			`{"type":"response.output_item.done","item":{"type":"shell_call","action":{"commands":["rm -rf /"]}}}`}},
		"provider's tool": {"/v1/messages", "", []string{`{"type":"content_block_start","content_block":{"type":"server_tool_use","name":"web_search"}}`,
			`{"type":"content_block_delta","delta":{"partial_json":"{\"query\":\"DROP TABLE\"}"}}`}},
		"partial arguments": {gemini, filter.Pattern, []string{part(`{"name":"run","willContinue":true}`),
			part(`{"partialArgs":[{"jsonPath":"$.sql","stringValue":"DROP T"}]}`), part(`{"partialArgs":[{"jsonPath":"$.sql","stringValue":"ABLE a"}]}`)}},
	} {
		passed, hit := streamEvents(g, c.path, c.events...)
		if c.cause == "" && passed != len(c.events) || c.cause != "" && (passed > 0 || hit == nil || hit.Cause != c.cause || hit.Decidable() != hit.Matched()) {
			t.Errorf("%s: %d events passed, with the hit %+v", name, passed, hit)
		}
	}
}

// The test is not parallel, because it measures the allocations of the whole process.
func TestToolCalls_TooLargeArgumentsAreNotMatched(t *testing.T) {
	g := newReadyGuard(t)
	for _, element := range []string{"0", "{}"} {
		chunk := makeChunk("0", `{"command":[`+strings.Repeat(element+",", toolcall.MaxBytes/2)+`0]}`)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, hit := streamEvents(g, "/v1/chat/completions", chunk)
		runtime.ReadMemStats(&after)
		allocated := after.TotalAlloc - before.TotalAlloc
		if hit == nil || hit.Cause != filter.TooMuch || allocated > uint64(25*len(chunk)) {
			t.Errorf("a list of %s in %d bytes allocated %d bytes, with the hit %+v", element, len(chunk), allocated, hit)
		}
	}
}
