//go:build slow

package app

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"andon/internal/lib/golden"
	manualtext "andon/test/manual"
)

const tutorialPage = "docs/tutorial.md"

// tutorialScreens gives the console address of each picture in docs/images. The test visits a screen at the point
// where the tutorial shows its picture.
var tutorialScreens = map[string]string{
	"overview":    "/",
	"case":        "/triage/t-1",
	"related":     "/related?like=t-1",
	"correction":  "/corrections/c-1",
	"incident":    "/incidents/i-1",
	"restoration": "/restorations/rs-1",
	"postmortem":  "/incidents/i-1/postmortem",
	"audit-log":   "/ledger",
}

var tutorialStep = regexp.MustCompile("(?s)```(sh|console)\n(.*?)```|\\]\\(images/([a-z-]+)\\.png\\)")

// TestTutorial_WorksAsWritten follows the tutorial with the real program. An sh block must succeed, and each command
// of a console block must print what the page shows. With -update (make screenshots), it rewrites outdated
// output, and retakes the pictures.
func TestTutorial_WorksAsWritten(t *testing.T) {
	bin := findProgram(t)
	dir := t.TempDir()
	shell := openShell(t, bin, dir)
	var console *browser
	pictures := 0
	page := openPageCheck(t, tutorialPage)
	page.Varying = regexp.MustCompile(`of \d+ others|` + forecastFigures)
	examples := manualtext.ListExamples(page.text)
	for _, step := range tutorialStep.FindAllStringSubmatch(page.text, -1) {
		switch kind, text, picture := step[1], step[2], step[3]; {
		case picture != "":
			pictures++
			if console != nil {
				console.checkScreen(picture)
			}
		case kind == "sh":
			if out := shell.run("set -e\n" + text + "set +e"); out != "" {
				t.Errorf("%s\nprinted output that the page does not show:\n%s", text, out)
			}
		case strings.HasPrefix(text, "$ andon dev\n"):
			greeting := openShell(t, bin, dir).startDev()
			page.compareOutput(examples[0], presentGreeting(greeting))
			examples = examples[1:]
			console = openDevConsole(t, greeting)
		default:
			count := len(manualtext.ListExamples(step[0]))
			shell.checkExamples(page, examples[:count])
			examples = examples[count:]
		}
	}
	if pictures != len(tutorialScreens) {
		t.Errorf("the tutorial shows %d of %d screens", pictures, len(tutorialScreens))
	}
	if console == nil {
		t.Skip("only the commands were checked, because the screens need chromium")
	}
}

func TestReadme_QuickStartWorksAsWritten(t *testing.T) {
	t.Parallel()
	bin := findProgram(t)
	dir := t.TempDir()
	gateway := devGateway.FindStringSubmatch(openShell(t, bin, dir).startDev())[2]
	request, err := manualtext.ReadBlock(filepath.Join(root, "README.md"), "request", defaultGatewayURL, gateway)
	if err != nil {
		t.Fatal(err)
	}
	shell := openShell(t, bin, dir)
	expectResponse := func(text string) {
		t.Helper()
		if response := shell.run(request); !strings.Contains(response, text) {
			t.Errorf("the response lacks %q:\n%s", text, response)
		}
	}
	page := openPageCheck(t, "README.md")
	examples := manualtext.ListExamples(page.text)
	expectResponse("choices")
	shell.checkExamples(page, examples[:1])
	expectResponse("a short test")
	shell.checkExamples(page, examples[1:])
	expectResponse("choices")
}

// readerShell is one of the reader's terminals.
type readerShell struct {
	t      *testing.T
	input  io.Writer
	output *os.File
	lines  *bufio.Reader
}

func openShell(t *testing.T, bin, dir string) *readerShell {
	t.Helper()
	cmd := exec.Command("bash")
	cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir, "PATH=" + bin + string(os.PathListSeparator) + os.Getenv("PATH")}
	for _, name := range []string{"CONTROL_LISTEN", "GATEWAY_LISTEN", "GATEWAY_ADMIN", "SIM_LISTEN"} {
		cmd.Env = append(cmd.Env, "ANDON_"+name+"=127.0.0.1:0")
	}
	output, sink, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer sink.Close()
	cmd.Stdout, cmd.Stderr = sink, sink
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		input.Close()
		defer time.AfterFunc(patience, func() { cmd.Process.Kill() }).Stop()
		cmd.Wait()
		output.Close()
	})
	fmt.Fprintln(input, `trap 'kill $(jobs -p); wait' EXIT`)
	return &readerShell{t, input, output, bufio.NewReader(output)}
}

// runUntil types a command, and returns what it prints before the marker.
func (s *readerShell) runUntil(command, marker string) (out string) {
	s.t.Helper()
	fmt.Fprintln(s.input, command)
	s.output.SetReadDeadline(time.Now().Add(2 * patience))
	for {
		line, err := s.lines.ReadString('\n')
		line, _, done := strings.Cut(line, marker)
		if out += line; done {
			return out
		}
		if err != nil {
			s.t.Fatalf("%s\nfailed (%v) after printing:\n%s", command, err, out)
		}
	}
}

func (s *readerShell) run(command string) string {
	s.t.Helper()
	return s.runUntil("{ "+command+"\n} </dev/null; echo END-OF-OUTPUT", "END-OF-OUTPUT")
}

const (
	defaultControlURL = "http://127.0.0.1:7070"
	defaultGatewayURL = "http://127.0.0.1:8080"
)

var (
	devConsoleLink = regexp.MustCompile(`(http://\S+)/login\S+`)
	devGateway     = regexp.MustCompile(`(Gateway +)(http://\S+)`)
	devSecret      = regexp.MustCompile(`\b(ak|ol|op)_[\w-]+`)
)

// startDev starts andon dev, and returns its greeting.
func (s *readerShell) startDev() string {
	s.t.Helper()
	out := s.runUntil("andon dev &", "Ctrl-C")
	start := strings.Index(out, "Andon is running") // A slow machine may log a warning first.
	if start < 0 || !devConsoleLink.MatchString(out) || !devGateway.MatchString(out) {
		s.t.Fatalf("andon dev printed:\n%s", out)
	}
	return out[start:]
}

// presentGreeting returns the greeting of andon dev with the default ports, and without its secrets.
func presentGreeting(greeting string) string {
	greeting = strings.ReplaceAll(greeting, devConsoleLink.FindStringSubmatch(greeting)[1], defaultControlURL)
	greeting = devGateway.ReplaceAllString(greeting, "${1}"+defaultGatewayURL)
	return devSecret.ReplaceAllString(greeting, "${1}_…")
}

// openDevConsole opens the link in the greeting of andon dev. It returns nil if Chromium is not installed.
func openDevConsole(t *testing.T, greeting string) *browser {
	t.Helper()
	if _, err := exec.LookPath("chromium"); err != nil {
		return nil
	}
	link := devConsoleLink.FindStringSubmatch(greeting)
	return person(t, link[1], link[0])
}

// checkExamples runs commands of a page. After each one, it waits until all corrections are verified.
func (s *readerShell) checkExamples(page *pageCheck, examples []manualtext.Example) {
	s.t.Helper()
	for _, example := range examples {
		page.runExample(s, example.Command, example)
		needsMatch := strings.HasPrefix(example.Command, "andon filter --like") || strings.HasPrefix(example.Command, "ask user-1 Hello |")
		if !needsMatch { // No probe can test a filter for a prompt, so it is verified only after its first match.
			s.expectNoDoubts(example.Command)
		}
	}
}

// retryUntil reports whether done became true in time. After the first failure of a test, it does not wait.
func retryUntil(t testing.TB, done func() bool) bool {
	for deadline := time.Now().Add(2 * patience); !done(); time.Sleep(250 * time.Millisecond) {
		if t.Failed() || time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// readLabels opens a screen, and returns its distinct headings and button labels in alphabetical order.
func (b *browser) readLabels(address string) string {
	b.t.Helper()
	b.open(address)
	labels := tries[string](b, "the screen has no headings", `document.readyState !== "complete" ? [] :
		[...document.querySelectorAll("h1, h2, h3, button, a.button")].filter((e) => e.checkVisibility())
			.map((e) => (e.matches("h1, h2, h3") ? "heading: " : "button: ") + e.innerText.replace(/\s+/g, " "))`)
	for i := range labels {
		labels[i] = manualtext.Comparison{}.Mask(labels[i])
	}
	slices.Sort(labels)
	return strings.Join(slices.Compact(labels), "")
}

// checkScreen fails if a screen's labels have changed since its picture was taken.
func (b *browser) checkScreen(name string) {
	b.t.Helper()
	address, file := tutorialScreens[name], filepath.Join("testdata", "screens", name+".txt")
	if address == "" {
		b.t.Fatalf("tutorialScreens has no address for %s.png", name)
	}
	if golden.Updating() {
		time.Sleep(2 * time.Second) // Probes and traffic reports should be in the picture.
		golden.File(b.t, file, b.readLabels(address))
		b.saveScreenshot(filepath.Join(root, "docs", "images", name+".png"))
		return
	}
	want, err := os.ReadFile(file)
	var got string
	if err != nil || !retryUntil(b.t, func() bool { got = b.readLabels(address); return got == string(want) }) {
		b.t.Errorf("%s.png is out of date. Run make screenshots. The screen has:\n%s\nThe picture has:\n%s", name, got, want)
	}
}

func (b *browser) saveScreenshot(file string) {
	b.t.Helper()
	if evaluate[bool](b, `!document.querySelector(".confirm, [data-preview]")`) { // A page with such a form is never live.
		b.live()
	}
	picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(file, picture, 0o644)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	if len(picture) >= 200_000 {
		b.t.Errorf("%s has %d bytes, and must stay under 200 KB", file, len(picture))
	}
}
