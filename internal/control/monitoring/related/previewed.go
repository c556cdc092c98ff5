package related

import (
	"crypto/sha256"
	"slices"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/order"
)

const (
	choiceLifetime = 10 * time.Minute
	maxChoices     = 256
)

// choice is what a preview has decided that a filter matches. New traffic could tip that decision, so the command that
// follows the preview does not decide again.
type choice struct {
	key    choiceKey
	at     time.Time
	found  correct.FoundPrompt
	prompt order.Prompt
	text   *commonText
}

type choiceKey struct {
	operator, like string
	text           [sha256.Size]byte
	common, exact  bool
}

// choices holds the latest previews' choices in memory, oldest first. It is safe for concurrent use.
type choices struct {
	mu  sync.Mutex
	all []choice
}

func (c *choices) add(x choice) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all[max(0, len(c.all)+1-maxChoices):], x)
}

// removeUnexpired removes a choice and returns it, unless it has expired.
func (c *choices) removeUnexpired(key choiceKey, now time.Time) (found choice, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	isExpired := func(x choice) bool { return now.Sub(x.at).Abs() >= choiceLifetime }
	for _, x := range c.all {
		if x.key == key && !isExpired(x) {
			found = x
			ok = true
		}
	}
	c.all = slices.DeleteFunc(c.all, func(x choice) bool { return x.key == key || isExpired(x) })
	return found, ok
}

// chooseOnce is chooseFingerprint, unless the operator has just previewed the same filter.
func (p *promptFilter) chooseOnce(cl *core.Call) error {
	key := choiceKey{
		operator: cl.Op.ID,
		like:     p.like,
		text:     sha256.Sum256([]byte(p.query.Text)),
		common:   p.query.Common,
		exact:    p.query.Correction.Params.Filter.Exact,
	}
	aboutSource := p.found.Warnings
	x, isPreviewed := p.previewed.removeUnexpired(key, p.Cfg.Now())
	if !isPreviewed || p.query.IsPreview && !p.query.AsPreviewed {
		p.found.Warnings = nil
		if err := p.chooseFingerprint(); err != nil {
			return err
		}
		x = choice{key: key, at: p.Cfg.Now(), found: p.found, prompt: p.whole[0], text: p.widespreadText}
	}
	if p.query.IsPreview {
		p.previewed.add(x)
	}
	p.found = x.found
	p.found.Warnings = slices.Concat(aboutSource, x.found.Warnings)
	p.whole = []order.Prompt{x.prompt}
	p.widespreadText = x.text
	return nil
}
