package term

import (
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/lib/words"
)

// printRequestedBundle prints the bundle of an approval request, if it has one.
func (c *Command) printRequestedBundle(v *api.PeerBundle) {
	if v == nil {
		return
	}
	c.PrintBundleContents(v)
	if v.ID != "" {
		c.Printf("  This is bundle %s (%s): %s\n", v.ID, advisory.DescribeStatus(v), words.ShowBundle.On(v.ID))
		if v.Delivery == advisory.AsFile {
			c.Printf("  Andon does not deliver it, because the peer has no URL. To save the file: %s\n", ExportBundle.On(v.ID, "-f", "FILE"))
		}
	}
}

// PrintBundleContents prints everything in a bundle. Its texts are quoted, so that none can pass for Andon's own.
func (c *Command) PrintBundleContents(v *api.PeerBundle) {
	c.Printf("  Peer           %s\n  Label          TLP:%s\n", v.Peer, v.TLP)
	if !v.ExpiresAt.IsZero() {
		c.Printf("  Expires        %s\n", v.ExpiresAt.Format(time.RFC3339))
	}
	quote := func(label, text string) {
		if text != "" {
			c.Printf("  %s:\n", label)
			c.PrintQuoted(text)
		}
	}
	quote("Title", v.Title)
	quote("Description", v.Text)
	for _, text := range v.Indicators {
		quote("Indicator", text)
	}
	if v.Advice != nil {
		quote("Advised correction", advisory.FormatAdvice(v.Advice))
	}
	if v.Erased {
		c.Printf("  The contents were erased or lost.\n")
	}
}
