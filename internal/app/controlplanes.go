package app

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"andon/internal/gateway/follow"
	"andon/internal/lib/bus"
	"andon/internal/ops"
	"andon/order"
)

// maxPolicyResponse limits a control plane's response with the whole policy or with emergency orders, in bytes.
const maxPolicyResponse = 512 << 20

// controlPlanes implements follow.ControlPlanes for a gateway that has joined.
type controlPlanes struct {
	app    *App
	bus    *bus.Bus
	first  string
	secret string // "" unless the gateway is a pod

	// transport keeps its connections, because a whole fleet checks in every second during an outage.
	transport *http.Transport
}

func (a *App) newControlPlanes(b *bus.Bus) *controlPlanes {
	c := &controlPlanes{app: a, bus: b, first: cmp.Or(a.cfg.Gateway.JoinURL, a.joined.Grant().Control)}
	if a.cfg.Gateway.Ephemeral() {
		c.secret = a.cfg.Control.JoinSecret
	}
	c.transport = &http.Transport{
		TLSClientConfig:     a.joined.Client(),
		DialContext:         a.Network.Dialer(net.Dialer{Timeout: dialControlTime}),
		TLSHandshakeTimeout: dialControlTime,
		IdleConnTimeout:     10 * time.Second,
	}
	a.onStop("connections to the control planes", func(context.Context) error {
		c.transport.CloseIdleConnections()
		return nil
	})
	return c
}

func (c *controlPlanes) FindFirst() string { return c.first }

func (c *controlPlanes) IsBusConnected() bool { return c.bus.Connected() }

func (c *controlPlanes) CheckIn(ctx context.Context, address string, q order.CheckIn) (answer order.CheckInAnswer, err error) {
	q.Secret = c.secret
	err = c.call(ctx, address, ops.CheckIn.Spec, q, &answer)
	if refusal, ok := errors.AsType[*controlRefusal](err); ok && refusal.Revoked {
		err = fmt.Errorf("%w: %w", follow.ErrRevoked, err)
	}
	if isCredentialRefused(err) {
		err = fmt.Errorf("%w: %w", follow.ErrRefused, err)
	}
	return answer, err
}

func (c *controlPlanes) FetchPolicy(ctx context.Context, address, subject string, data []byte) ([]byte, error) {
	var answer order.PolicyAnswer
	err := c.call(ctx, address, ops.FetchPolicy.Spec, order.PolicyRequest{Secret: c.secret, Subject: subject, Data: data}, &answer)
	return answer.Data, err
}

// Rejoin keeps the gateway's certificate, which stays valid because a pod's credential depends only on its name and key.
func (c *controlPlanes) Rejoin(ctx context.Context, address string) error {
	a := c.app
	body, err := a.prepareRejoin()
	if err == nil {
		err = a.callControl(ctx, address, ops.JoinGateway.Spec, a.joined.Client(), body, nil)
	}
	if err == nil {
		a.log.Info(rejoinedMessage)
	}
	return err
}

func (c *controlPlanes) call(ctx context.Context, address string, operation *ops.Spec, in, out any) error {
	if !strings.HasPrefix(address, "https://") {
		return errors.New("the control plane's address has no TLS, which alone proves where an answer comes from")
	}
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	return sendToControl(ctx, c.transport, address, operation, body, maxPolicyResponse, out)
}
