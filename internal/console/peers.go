package console

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"

	"andon/api"
	"andon/api/client"
	"andon/authority"
	"andon/correction"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func peerRoutes() []route {
	return []route{
		{"GET /peers", (*visit).listPeers},
		{"POST /peers/import", (*visit).importBundle},
		{"GET /peers/send", (*visit).newBundle},
		{"POST /peers/send", (*visit).sendBundle},
		{"GET /peers/bundles/{id}", (*visit).serveBundle},
		{"POST /peers/bundles/{id}/apply", (*visit).applyBundle},
		{"POST /peers/bundles/{id}/revoke", (*visit).revokeBundle},
	}
}

type peersData struct {
	api.PeerList
	api.PeerBundleList
	Wrong string
}

func (v *visit) listPeers() error { return v.showPeers("") }

func (v *visit) showPeers(wrong string) (err error) {
	d := &peersData{Wrong: wrong}
	d.PeerBundleList, err = fetch(v, ops.Call(ops.ListPeerBundles).With("limit", "25").With("after", v.pageCursor()))
	if err != nil {
		return err
	}
	d.PeerList, err = fetch(v, ops.Call(ops.ListPeers))
	if err != nil {
		return err
	}
	return v.show("peers", "peers", "Peers", d)
}

func (v *visit) importBundle() error {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, 2*advisory.MaxEnvelope)
	const chooseFile = "Nothing was imported. Choose a file of at most 1 MiB."
	file, head, err := v.r.FormFile("file")
	if err != nil {
		return v.showPeers(chooseFile)
	}
	defer file.Close()
	if head.Size > advisory.MaxEnvelope {
		return v.showPeers(chooseFile)
	}
	request := ops.Send(ops.ImportPeerBundle, nil)
	request.Message.Body = client.Upload{Body: file, Size: head.Size} // The API says what is wrong if it is not JSON.
	bundle, err := send(v, request)
	if p := correctable(err); p != nil {
		return v.showPeers("Nothing was imported. " + explained(p))
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Bundle.Link(bundle.ID))
}

type newBundleData struct {
	api.PeerList
	Form   incidentForm
	Ask    *whomToAsk
	Labels []string
}

func (v *visit) newBundle() error { return v.showBundleForm(v.r.URL.Query(), "") }

func (v *visit) showBundleForm(values url.Values, wrong string) (err error) {
	if !values.Has("for") {
		values.Set("for", "30d")
	}
	d := &newBundleData{Form: incidentForm{"send", values, wrong}, Labels: advisory.Labels}
	d.PeerList, err = fetch(v, ops.Call(ops.ListPeers))
	if err != nil {
		return err
	}
	rules, err := send(v, ops.Send(ops.AskAuthority, api.AuthorityQuestion{Act: authority.Disclose}))
	if err == nil && !rules.You {
		d.Ask = whoMay(v, authority.SetOf(rules.Takes.Roles...).Names())
	}
	return v.show("bundle-new", "peers", "Warn a peer", d)
}

func (v *visit) sendBundle() error {
	lifetime, err := correction.ParseDuration(v.trimmedField("for"))
	if err != nil || lifetime <= 0 {
		return v.showBundleForm(v.r.PostForm, "Nothing was sent. Enter the time until the bundle expires, such as 30d.")
	}
	bundle, err := send(v, ops.Send(ops.SendPeerBundle, api.NewPeerBundle{
		To:         v.trimmedField("to"),
		Incident:   v.trimmedField("incident"),
		Title:      v.trimmedField("title"),
		Text:       normalizeTextArea(v.trimmedField("text")),
		Indicators: v.splitField("indicators", "\n"),
		Advise:     v.trimmedField("advise"),
		TLP:        v.trimmedField("tlp"),
		For:        lifetime,
	}))
	if p, refused := errors.AsType[*client.Problem](err); refused && p.Status != http.StatusUnauthorized {
		return v.showBundleForm(v.r.PostForm, "Nothing was sent. "+explained(p))
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Bundle.Link(bundle.ID))
}

type bundleData struct {
	Bundle   *api.PeerBundle
	CanApply bool
	Form     incidentForm
}

func (v *visit) serveBundle() error { return v.showBundle(incidentForm{}) }

func (v *visit) showBundle(form incidentForm) error {
	bundle, err := fetchPointer(v, ops.Call(ops.GetPeerBundle, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	return v.show("bundle", "peers", "Bundle "+bundle.ID, &bundleData{bundle, advisory.CanApply(bundle), form})
}

func (v *visit) applyBundle() error {
	scope := correction.Scope{Models: v.splitField("models", ","), Orgs: v.splitField("orgs", ","), All: v.trimmedField("all") != ""}
	if named := len(scope.Models)+len(scope.Orgs) > 0; named == scope.All {
		return v.showBundle(incidentForm{"apply", v.r.PostForm, "Nothing was applied. Either enter models or organizations, or select “All requests instead”."})
	}
	version, _ := strconv.ParseUint(v.trimmedField("version"), 10, 64)
	application := api.PeerApplication{
		Scope:   scope,
		Version: version,
		Mode:    correction.Mode(v.trimmedField("mode")),
		Reason:  v.trimmedField("reason"),
	}
	made, err := send(v, ops.Send(ops.ApplyPeerBundle, application, v.r.PathValue("id")))
	if p := correctable(err); p != nil {
		return v.showBundle(incidentForm{"apply", v.r.PostForm, "Nothing was applied. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Correction.Link(made.ID) + "?applied=" + made.ID)
}

func (v *visit) revokeBundle() error {
	id := v.r.PathValue("id")
	_, err := send(v, ops.Send(ops.RevokePeerBundle, api.PeerRevocation{Reason: v.trimmedField("reason")}, id))
	if p := correctable(err); p != nil {
		return v.showBundle(incidentForm{"revoke", v.r.PostForm, "Nothing was revoked. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Bundle.Link(id))
}
