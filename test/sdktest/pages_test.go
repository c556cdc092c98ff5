//go:build gosdk

package sdktest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The programs on the SDKs' pages work as they stand there, and tell the reason
// once the model is stopped, and with a key that Andon does not know.
func TestPages(t *testing.T) {
	interpreter := python(t)
	needNode(t)
	f := newFront(t)
	type program struct{ page, text, dir, runs, from string }
	var programs []program
	const page = "sdks"
	data, err := os.ReadFile(filepath.Join(folder(t, "../.."), "docs", "integrations", page+".md"))
	ok(t, err)
	for i, part := range strings.Split(strings.ReplaceAll(string(data), "http://127.0.0.1:8080", f.URL), "```") {
		if text, is := strings.CutPrefix(part, "python\n"); is && i%2 == 1 {
			programs = append(programs, program{page, text, folder(t, "python"), interpreter, "-c"})
		} else if text, is := strings.CutPrefix(part, "js\n"); is && i%2 == 1 {
			programs = append(programs, program{page, text, folder(t, "node"), "node", "--input-type=module --eval"})
		}
	}
	equal(t, "programs", len(programs), 9)
	run := func(p program, key string) string {
		cmd := exec.CommandContext(within(t), p.runs, append(strings.Fields(p.from), p.text)...)
		cmd.Dir, cmd.Env = p.dir, append(os.Environ(), "KEY="+key)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Errorf("%s.md: %v\n%s\n%s", p.page, err, p.text, out)
		}
		return string(out)
	}
	for _, p := range programs {
		if out := run(p, f.Key); len(strings.Fields(out)) < 16 || strings.Contains(out, "rror") {
			t.Errorf("%s.md: %s\nsays %s", p.page, p.text, out)
		}
	}
	for _, p := range programs {
		out := run(p, "ak_of-nobody")
		contains(t, p.page+".md with a wrong key", out, "401")
		contains(t, p.page+".md with a wrong key", out, "key is unknown")
	}
	r := f.stop(t, 0, 0)
	for _, p := range programs {
		out := run(p, f.Key)
		contains(t, p.page+".md", out, "503")
		contains(t, p.page+".md", out, r.Correction)
		contains(t, p.page+".md", out, "it is a drill")
	}
}
