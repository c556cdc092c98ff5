// Package demo plays one incident, from the first signal to the after-action review: andon demo.
//
// It starts a control plane, three gateways, the simulated provider and receivers for mail and webhooks
// in this process, on free ports of the loopback interface. Their files are in a temporary folder, which
// is removed at the end. It reads no configuration file and no variable of the user's.
//
// The scenes act as operators and callers do, through the HTTP API and the gateways. Each number that
// they print comes from an answer, or was counted by the callers. A scene ends when its condition holds.
// If it does not, Run fails and names the condition.
package demo

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"andon/internal/lib/words"
)

// Options are the surroundings of a demo.
type Options struct {
	In       io.Reader // Enter is read from it
	Out      io.Writer
	Pause    bool // wait for Enter before each scene
	Terminal bool // a user watches: keep everything running at the end, until Enter
	Colour   bool // headings are bold and commands dim
}

// scene is one step of the incident. play returns when the scene's condition holds.
type scene struct {
	title string
	play  func(*play, context.Context) error
}

var scenes = []scene{
	{"Normal traffic", (*play).ordinary},
	{"A jailbreak spreads", (*play).misuse},
	{"Andon blocks the customer", (*play).trigger},
	{"Andon verifies the block", (*play).proof},
	{"The customer is notified", (*play).tell},
	{"The team tests a fix", (*play).fix},
	{"The first attempt to restore access fails", (*play).breach},
	{"The second attempt succeeds", (*play).restore},
	{"The postmortem", (*play).review},
}

// size says how much traffic a demo has, and how long it waits.
type size struct {
	rate     int           // ordinary calls a second
	served   int           // calls that end the first scene
	refused  int           // calls that each gateway has to refuse, and to serve, to end the proof
	campaign int           // calls a second by which the misuse grows each second
	patience time.Duration // for one condition
}

var full = size{rate: 200, served: 1000, refused: 100, campaign: 10, patience: 45 * time.Second}

// play is the state that the scenes share.
type play struct {
	size
	*screen
	*installation
	callers *traffic

	incident, block, restoration string // ids, from the scene that makes each on
}

// Run plays the demo. It has stopped everything and removed its folder when it returns, also if ctx
// ends, the terminal is closed, or Out fails.
func Run(ctx context.Context, o Options) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP)
	defer stop()
	closed := make(chan os.Signal, 1) // so that a write to a closed pipe fails, and does not end the process
	signal.Notify(closed, syscall.SIGPIPE)
	defer signal.Stop(closed)
	return run(ctx, o, full, scenes)
}

func run(ctx context.Context, o Options, n size, scenes []scene) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	p := &play{size: n, screen: &screen{out: o.Out, colour: o.Colour, began: time.Now(), failed: cancel}, installation: &installation{}}
	defer func() {
		if err != nil && ctx.Err() != nil {
			err = errors.New("the demo was interrupted")
		} else if err != nil {
			err = p.withLog(err)
		}
		cancel()
		p.callers.wait()
		err = errors.Join(err, p.stop())
	}()

	p.heading("Andon demo: one incident, from detection to postmortem")
	p.say("This demo runs a real Andon installation. Only the model provider, the customers and the operators are simulated.")
	p.say("Starting a control plane and %d gateways on this machine…", len(gatewayNames))
	if err := p.prepare(ctx); err != nil {
		return fmt.Errorf("cannot start the demo: %w", err)
	}
	keys := bufio.NewReader(o.In)
	for i, s := range scenes {
		if o.Pause {
			p.prompt(ctx, keys, "Press Enter to continue.")
		}
		p.scene(i+1, len(scenes), s.title)
		if err := s.play(p, ctx); err != nil {
			return fmt.Errorf("scene %d of the demo (%s) failed: %w", i+1, s.title, err)
		}
	}
	p.heading("\nThe demo finished in " + words.Span(time.Since(p.began)) + ".")
	if o.Terminal {
		p.addresses()
		p.prompt(ctx, keys, "Andon is still running. Press Enter to stop it and delete the demo's files.")
	}
	return nil
}

// addresses says how to look at the installation.
func (p *play) addresses() {
	p.say("To follow along in the web console, open this login link:")
	p.literal(p.console)
	p.say("To try the commands marked with $, first run this in another terminal:")
	p.literal("export ANDON_DATA=" + quoted(p.data("control")))
}

// quoted returns a text as one word of a shell.
func quoted(text string) string { return words.Command(text)[len("andon "):] }
