package soak

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"andon/api"
	"andon/api/client"
)

// reportIncident opens an incident that must be reported, contains it, sends its filings, warns a peer, and closes it.
func (f *fleet) reportIncident(ctx context.Context, round int) error {
	in, err := post[api.Incident](ctx, f, "/incidents", `{"title":"Leak %d","harm":[{"harm":"personal_data","status":"known"}]}`, round)
	if err != nil {
		return err
	}
	if _, err := f.correct(ctx, narrow(2_000_000_000+round)+`,"incident":"`+in.ID+`"`); err != nil {
		return err
	}
	if err := f.sendFilings(ctx, in.ID); err != nil {
		return err
	}
	if err := f.warnPeer(ctx, in.ID); err != nil {
		return err
	}
	return f.resolve(ctx, in.ID)
}

func (f *fleet) sendFilings(ctx context.Context, incident string) error {
	var list api.FilingList
	err := until(ctx, func() (_ bool, err error) {
		list, err = client.Call[api.FilingList](ctx, f.api, http.MethodGet, "/filings?incident="+incident, nil)
		return len(list.Filings) > 0, err
	})
	if err != nil {
		return fmt.Errorf("wait for the filings of %s: %w", incident, err)
	}
	if _, err := post[struct{}](ctx, f, "/incidents/"+incident+"/regimes/eu-gdpr", `{"answer":"yes","reason":"soak test"}`); err != nil {
		return err
	}
	for _, filing := range list.Filings {
		if err := f.api.Do(ctx, http.MethodPost, "/filings/"+filing.ID+"/finalize", nil, nil, nil); err != nil {
			return err
		}
		if _, err := post[struct{}](ctx, f, "/filings/"+filing.ID+"/sent", `{"reference":"soak"}`); err != nil {
			return err
		}
	}
	return nil
}

// warnPeer sends a bundle and waits until it has arrived. The installation is its own peer.
func (f *fleet) warnPeer(ctx context.Context, incident string) error {
	sent, err := post[api.PeerBundle](ctx, f, "/peers/bundles", `{"to":"globex","incident":%q,"title":"Prompt leak","text":"soak test","tlp":"GREEN"}`, incident)
	if err != nil {
		return err
	}
	return until(ctx, func() (bool, error) {
		now, err := client.Call[api.PeerBundle](ctx, f.api, http.MethodGet, "/peers/bundles/"+sent.ID, nil)
		return now.Delivery == "delivered", err
	})
}

// reports are what an operator downloads, in turn.
var reports = []string{"/requests?format=jsonl&since=", "/usage?since=", "/changes?since=", "/plan/report?since=", "/points/gw-1/report?since="}

func (f *fleet) download(ctx context.Context, round int) error {
	f.measuring.RLock()
	defer f.measuring.RUnlock()
	path := reports[round%len(reports)] + time.Now().Add(-5*time.Second).UTC().Format(time.RFC3339)
	resp, err := f.api.Send(ctx, http.MethodGet, path, nil, nil)
	if err != nil {
		return fmt.Errorf("GET %s: %w", path, err)
	}
	defer resp.Body.Close()
	if n, err := io.Copy(io.Discard, resp.Body); err != nil || n == 0 || resp.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s with %d bytes (%v)", path, resp.Status, n, err)
	}
	return nil
}
