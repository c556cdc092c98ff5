// Package demo implements andon demo, which plays one incident from the first signal to the postmortem. A
// second story, in agent.go, shows how a session filter pauses an agent. rehearsal.go plays nothing, and sets up an
// installation in which the user withdraws a dangerous model.
//
// It starts a control plane, three gateways, the simulated provider, and receivers for mail and webhooks. All run in
// this process, on free loopback ports. Their files are in a temporary folder, which is removed at the end. The demo
// reads neither the user's configuration files nor environment variables.
//
// The scenes use the HTTP API and the gateways, as operators and callers do. Every number that they print comes from
// a response, or was counted by the callers. A scene ends when its condition holds. If the condition does not hold in
// time, Run fails and names it.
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

// Options describe the terminal in which a demo runs.
type Options struct {
	In       io.Reader // In is where the demo waits for Enter.
	Out      io.Writer
	Pause    bool // Pause waits for Enter before each scene.
	Terminal bool // Terminal means that a user is watching, so everything keeps running until a final Enter.
	Colour   bool // Colour makes headings bold and commands dim.
	Agent    bool // Agent plays the story of a paused agent.
	Rehearse bool // Rehearse leaves the incident to the user.
}

// scene is one step of the incident. Its function returns when the scene's condition holds.
type scene struct {
	title string
	play  func(*player, context.Context) error
}

var scenes = []scene{
	{"Normal traffic", (*player).playNormalTraffic},
	{"A jailbreak spreads", (*player).playJailbreak},
	{"Andon blocks the customer", (*player).playTrigger},
	{"Andon verifies the block", (*player).playVerification},
	{"The customer is notified", (*player).playNotice},
	{"The team tests a fix", (*player).playFix},
	{"The first attempt to restore access fails", (*player).playFailedStage},
	{"The second attempt succeeds", (*player).playRestoration},
	{"The postmortem", (*player).playPostmortem},
}

// scale says how much traffic a demo has, and how long it waits.
type scale struct {
	rate          int           // rate is the number of normal requests a second.
	served        int           // The first scene ends after this many requests.
	refused       int           // Each gateway must refuse this many requests to verify the block.
	jailbreakRise int           // The rate of jailbreak requests grows by this much each second.
	timeout       time.Duration // timeout limits the wait for one condition.
}

var fullScale = scale{rate: 200, served: 1000, refused: 100, jailbreakRise: 10, timeout: 45 * time.Second}

// player holds the state that the scenes share.
type player struct {
	scale
	*screen
	*installation
	callers *traffic
	agents  *agentStory

	incident, block, restoration string // Each ID is set by the scene that creates the record.
}

// Run plays the demo. Before it returns, it stops all servers and removes its folder. It does so even if ctx ends,
// the terminal is closed, or a write to Out fails.
func Run(ctx context.Context, o Options) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP)
	defer stop()
	// Catching SIGPIPE makes a write to a closed pipe fail instead of ending the process.
	closed := make(chan os.Signal, 1)
	signal.Notify(closed, syscall.SIGPIPE)
	defer signal.Stop(closed)
	if o.Rehearse {
		return runRehearsal(ctx, o)
	}
	if o.Agent {
		return playScenes(ctx, o, fullScale, agentScenes)
	}
	return playScenes(ctx, o, fullScale, scenes)
}

func playScenes(ctx context.Context, o Options, n scale, scenes []scene) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	p := &player{
		scale:        n,
		screen:       &screen{out: o.Out, color: o.Colour, began: time.Now(), onError: cancel},
		installation: &installation{},
	}
	defer func() {
		if err != nil && ctx.Err() != nil {
			err = errors.New("the demo was interrupted")
		} else if err != nil {
			err = p.addLogToError(err)
		}
		cancel()
		p.callers.waitForRequests()
		err = errors.Join(err, p.stopAll())
	}()

	begin := p.beginIncidentStory
	if o.Agent {
		begin = p.beginAgentStory
	}
	if err := begin(ctx); err != nil {
		return fmt.Errorf("cannot start the demo: %w", err)
	}
	keys := bufio.NewReader(o.In)
	for i, s := range scenes {
		if o.Pause {
			p.waitForEnter(ctx, keys, "Press Enter to continue.")
		}
		p.printSceneTitle(i+1, len(scenes), s.title)
		if err := s.play(p, ctx); err != nil {
			return fmt.Errorf("scene %d of the demo (%s) failed: %w", i+1, s.title, err)
		}
	}
	p.printHeading("\nThe demo finished in " + words.Span(time.Since(p.began)) + ".")
	if !o.Agent {
		p.printText("To see Andon pause a coding agent, run:")
		p.printLiteral(words.Command("demo", "--agent"))
	}
	if o.Terminal {
		p.printAddresses()
		p.waitForEnter(ctx, keys, "Andon is still running. Press Enter to stop it and delete the demo's files.")
	}
	return nil
}

func (p *player) beginIncidentStory(ctx context.Context) error {
	p.printHeading("Andon demo: one incident, from detection to postmortem")
	p.printText("This demo runs a real Andon installation. Only the model provider, the customers and the operators are simulated.")
	p.printText("Starting a control plane and %d gateways on this machine…", len(gatewayNames))
	return p.prepareInstallation(ctx)
}

// printAddresses tells the user how to open the console and use the CLI.
func (p *player) printAddresses() {
	p.printText("To follow along in the web console, open this login link:")
	p.printLiteral(p.consoleURL)
	p.printText("To try the commands marked with $, first run this in another terminal:")
	p.printLiteral("export ANDON_DATA=" + quoteForShell(p.dataDir("control")))
}

// quoteForShell returns a text as one shell word.
func quoteForShell(text string) string { return words.Command(text)[len("andon "):] }
