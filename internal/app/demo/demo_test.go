package demo

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/cli"
	"andon/internal/cli/term"
	"andon/internal/ops"
	"andon/plan"
)

// small has as little traffic as the conditions allow, and patience for a busy machine.
var small = scale{rate: 100, served: 20, refused: 2, jailbreakRise: 60, timeout: 3 * time.Minute}

// elsewhere gives a test a folder for temporary files, and surroundings that the demo has to ignore. The
// test fails if a file is left in that folder, or if the surroundings were touched.
func elsewhere(t *testing.T) {
	temporary, home := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", temporary)
	t.Setenv("ANDON_DATA", filepath.Join(home, "data"))
	t.Setenv("ANDON_CONTROL_LISTEN", "not an address")
	t.Chdir(home)
	if err := os.WriteFile("andon.yaml", []byte("not: [a configuration"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for dir, want := range map[string]int{temporary: 0, home: 1} {
			if left, err := os.ReadDir(dir); err != nil || len(left) != want {
				t.Errorf("%s has %v: %v", dir, left, err)
			}
		}
	})
}

func TestTheDemo(t *testing.T) {
	elsewhere(t)
	played, want := scenes, []string{
		`http://127\.0\.0\.1:\d+/login\?link=\S+`, `400 users of 4 customers`, `refused 0\. Another 24 long responses`, `Gateway gw-\d reported the first leak`,
		`opens incident i-1 \(SEV-2\)`, `\(c-2\) is active on 3 of 3 gateways after [\d.]+ m?s`, `ended 6 streaming responses, while 18 `, `"correction_id":"c-2"`,
		`gw-3  effective  initech: refused with 403; another org: served`, `Hello initech-desk`, `initech-desk +email +answered`, `no reply yet: call \+1`,
	}
	if testing.Short() {
		played = scenes[:5]
	} else {
		want = append(want, `sim-large-0  fails 6 of 20`, `sim-large-1  fails 0 of 59`, `less than 5%`, `Stage 1 \(10 ?% of users\) passed`, `Stage 2 \(50 ?% of users\) failed: errors reach 5`,
			`stage 2 again on 3 of 3 gateways, [\d.]+ m?s after`, `Stage 3 \(100 ?% of users\) passed`, `and 0 responses leaked`, `All 4 contacts`, `None of its \d+ entries has been altered`)
	}
	var out bytes.Buffer
	var listeners []string
	var checked []scene
	for _, s := range played {
		checked = append(checked, scene{s.title, func(p *player, ctx context.Context) error {
			from := out.Len()
			if listeners == nil { // also the commands before the first scene
				from, listeners = 0, append([]string{p.admin.Base, p.simURL, p.sinkURL, p.busURL}, p.gateways...)
			}
			if err := s.play(p, ctx); err != nil {
				return err
			}
			if n := p.webhooks.Counts(); n.Refused > 0 {
				t.Errorf("%s: webhooks: %+v", s.title, n)
			}
			runCommands(ctx, t, p, out.String()[from:])
			expectNoDoubts(ctx, t, p)
			if s.title == played[len(played)-1].title {
				if err := checkFilings(ctx, t, p); err != nil {
					return err
				}
				return compareCachedState(ctx, config.LayoutOf(p.dataDir("control")), p.dataDir("copy"))
			}
			return nil
		}})
	}
	err := playScenes(t.Context(), Options{In: strings.NewReader(""), Out: &out}, small, checked)
	t.Log("\n" + out.String())
	if err != nil {
		t.Fatal(err)
	}
	unwrapped := regexp.MustCompile(`\n +`).ReplaceAll(out.Bytes(), []byte(" "))
	for _, pattern := range want {
		if !regexp.MustCompile(pattern).Match(unwrapped) {
			t.Errorf("the output lacks %s", pattern)
		}
	}
	for line := range strings.Lines(out.String()) {
		copied := strings.Contains(line, "$ andon") || strings.Contains(line, "http://") || strings.Contains(line, "export ")
		if strings.ContainsAny(line, "\x1b\r") || !copied && utf8.RuneCountInString(line) > wrapWidth+1 {
			t.Errorf("a log cannot show %q", line)
		}
	}
	for _, address := range listeners {
		_, address, _ = strings.Cut(address, "://")
		if !strings.HasPrefix(address, "127.0.0.1:") {
			t.Errorf("%s is not on the loopback interface", address)
		}
	}
}

// expectNoDoubts fails the test unless every active correction becomes verified, because the demo's gateways are healthy.
func expectNoDoubts(ctx context.Context, t *testing.T, p *player) {
	t.Helper()
	_, err := awaitResponse(ctx, p, ops.Call(ops.ListCorrections), "no correction has a doubt", func(list *api.CorrectionList) error {
		for _, c := range list.Corrections {
			if c.Assessment != nil && !c.Assessment.IsVerified() {
				return notYetUnless(false, "%s is %s: %v", c.ID, c.Assessment.Verdict, c.Assessment.Doubts)
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// runCommands runs the commands that a scene has named. Those that show something have to succeed. The
// others repeat what is done already, so they only have to be understood.
func runCommands(ctx context.Context, t *testing.T, p *player, output string) {
	word := regexp.MustCompile(`'[^']*'|\S+`)
	acts := regexp.MustCompile(`^(incidents status|notices approve|evals|restore|restorations resume|approvals approve|approvals held reject|filter) `)
	named := regexp.MustCompile(`\$ andon (.*)`).FindAllStringSubmatch(output, -1)
	if len(named) == 0 {
		t.Errorf("this scene names no command:\n%s", output)
	}
	for _, m := range named {
		var args []string
		for _, w := range word.FindAllString(m[1], -1) {
			args = append(args, strings.Trim(w, "'"))
		}
		if acts.MatchString(m[1]) {
			args = append(args, "--help")
		}
		var out bytes.Buffer
		code := cli.Main(ctx, cli.Env{Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now,
			Lookup: func(name string) (string, bool) {
				value, ok := map[string]string{"ANDON_DATA": p.dataDir("control")}[name]
				return value, ok
			}})
		if code != term.ExitDone || strings.Contains(out.String(), " [command]\n") && !strings.HasPrefix(m[1], "restore ") {
			t.Errorf("andon %s: exit code %d: %s", m[1], code, &out)
		}
	}
}

func TestAnInterruptionLeavesNothingBehind(t *testing.T) {
	elsewhere(t)
	ctx, interrupt := context.WithCancel(t.Context())
	out := writer(func(text string) error {
		if strings.Contains(text, "Starting") && testing.Short() || strings.Contains(text, "discover a jailbreak") {
			interrupt()
		}
		return nil
	})
	if err := playScenes(ctx, Options{In: strings.NewReader(""), Out: out}, small, scenes); err == nil || err.Error() != "the demo was interrupted" {
		t.Error(err)
	}
}

func TestAClosedOutputEndsTheDemo(t *testing.T) {
	elsewhere(t)
	out := writer(func(string) error { return io.ErrClosedPipe })
	if err := playScenes(t.Context(), Options{In: strings.NewReader(""), Out: out}, small, scenes); err == nil || err.Error() != "the demo was interrupted" {
		t.Error(err)
	}
}

func TestPausesAndTheEndWaitForEnter(t *testing.T) {
	elsewhere(t)
	keys, typed := net.Pipe()
	defer typed.Close()
	events := make(chan string, 8)
	out := writer(func(text string) error {
		if strings.Contains(text, "Enter ") {
			go func() {
				events <- "enter"
				_, _ = io.WriteString(typed, "\n")
			}()
		}
		return nil
	})
	one := scene{"A test", func(*player, context.Context) error { events <- "scene"; return nil }}
	if err := playScenes(t.Context(), Options{In: keys, Out: out, Pause: true, Terminal: true}, small, []scene{one, one}); err != nil {
		t.Fatal(err)
	}
	var got []string
	for len(events) > 0 {
		got = append(got, <-events)
	}
	if order := strings.Join(got, " "); order != "enter scene enter scene enter" {
		t.Error(order)
	}
}

type writer func(text string) error

func (w writer) Write(b []byte) (int, error) { return len(b), w(string(b)) }

func TestAConditionThatIsNotMetIsNamed(t *testing.T) {
	err := scale{}.pollUntil(t.Context(), "every gateway enforces the block", func() error { return notYetUnless(false, "%d do", 2) })
	if err == nil || !strings.Contains(err.Error(), "every gateway enforces the block (last state: 2 do)") {
		t.Error(err)
	}
	if err := small.pollUntil(t.Context(), "it answers", func() error { return io.EOF }); !errors.Is(err, io.EOF) {
		t.Error("an error has to end the wait:", err)
	}
}

func TestThePlanPassesItsCheckOnAnyDay(t *testing.T) {
	for _, today := range []time.Time{time.Now(), time.Now().AddDate(10, 0, 0)} {
		p, err := writePlan(filepath.Join(t.TempDir(), "plan"), "http://127.0.0.1:8085", today)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range plan.Check(p, plan.Observed{}, today).Findings {
			if f.Level != plan.Note {
				t.Errorf("%s %s: %s", f.Level, f.Rule, f.Message)
			}
		}
	}
}
