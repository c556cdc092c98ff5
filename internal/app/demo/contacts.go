package demo

import (
	"context"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/lib/slicesx"
)

// verifyContacts sends a test message to every contact and follows its links, because a plan is not ready until
// its contacts have answered.
func (p *play) verifyContacts(ctx context.Context) error {
	test, err := post[api.Notice](ctx, p.commander, "/contact-tests", api.ContactTest{})
	if err != nil {
		return err
	}
	var texts []string
	if err := p.until(ctx, "every contact has received the test message", func() error {
		texts = nil
		for _, mail := range p.mail.Mails() {
			texts = append(texts, mail.Text)
		}
		p.testMails = len(texts)
		for _, hook := range p.webhooks.Taken() {
			var payload struct {
				Data struct {
					AckURL string `json:"ack_url"`
				} `json:"data"`
			}
			if json.Unmarshal(hook.Payload, &payload) == nil && payload.Data.AckURL != "" {
				texts = slicesx.AppendUnique(texts, payload.Data.AckURL)
			}
		}
		return unless(len(texts) >= test.Recipients, "%d of %d contacts have received the message", len(texts), test.Recipients)
	}); err != nil {
		return err
	}
	for _, text := range texts {
		if err := p.acknowledge(ctx, text); err != nil {
			return err
		}
	}
	return nil
}
