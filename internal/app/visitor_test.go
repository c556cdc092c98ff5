package app

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/cookiejar"
	neturl "net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"andon/internal/cli"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

// visitor uses the console without JavaScript and without seeing it, as with a text browser or a
// screen reader. Each page that it opens is checked for what such people need.
type visitor struct {
	t      testing.TB
	client *http.Client
	at     *neturl.URL // of the page
	status int
	page   *html.Node
	said   []saying
}

// saying is a command that a page showed.
type saying struct{ line, page string }

// visitor logs in with a link.
func (in *installation) visitor(link string) *visitor {
	in.t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		in.t.Fatal(err)
	}
	at, err := neturl.Parse(in.a.ControlURL())
	if err != nil {
		in.t.Fatal(err)
	}
	v := &visitor{t: in.t, client: &http.Client{Transport: bubble.Transport(in.t), Jar: jar}, at: at}
	v.opens(link)
	return v
}

// colleague is a visitor who logs in as a new operator with a role.
func (in *installation) colleague(name, role string) *visitor {
	in.t.Helper()
	var made struct {
		Token string `json:"token"`
	}
	in.command(in.a.OperatorToken, "POST", "/operators", `{"name":"`+name+`","role":"`+role+`"}`, &made)
	in.command(made.Token, "POST", "/enrol", "", &made)
	return in.visitor(in.a.control.LocalLink(name, false))
}

func (v *visitor) send(method, address, media string, body io.Reader) {
	v.t.Helper()
	to, err := v.at.Parse(address)
	if err != nil {
		v.t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(bounded(v.t), method, to.String(), body)
	if err != nil {
		v.t.Fatal(err)
	}
	req.Header.Set("Sec-Fetch-Site", "same-origin")
	if media != "" {
		req.Header.Set("Content-Type", media)
	}
	resp, err := v.client.Do(req)
	if err != nil {
		v.t.Fatal(err)
	}
	defer resp.Body.Close()
	if v.page, err = html.Parse(resp.Body); err != nil {
		v.t.Fatal(err)
	}
	v.at, v.status = resp.Request.URL, resp.StatusCode
	v.check()
}

func (v *visitor) opens(path string) *visitor {
	v.t.Helper()
	v.send(http.MethodGet, path, "", nil)
	return v
}

func attr(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

func has(n *html.Node, name string) bool {
	return slices.ContainsFunc(n.Attr, func(a html.Attribute) bool { return a.Key == name })
}

// textOf returns the text of a node, with single blanks.
func textOf(n *html.Node) string {
	var b strings.Builder
	for x := range n.Descendants() {
		if x.Type == html.TextNode {
			b.WriteString(x.Data + " ")
		}
	}
	return strings.Join(strings.Fields(b.String()), " ")
}

// elements returns the elements below a node that have one of the tags, in the order of the page.
func elements(n *html.Node, tags ...string) (out []*html.Node) {
	for x := range n.Descendants() {
		if x.Type == html.ElementNode && slices.Contains(tags, x.Data) {
			out = append(out, x)
		}
	}
	return out
}

func (v *visitor) main() *html.Node {
	v.t.Helper()
	all := elements(v.page, "main")
	if len(all) != 1 {
		v.t.Fatalf("%s has %d main parts", v.at, len(all))
	}
	return all[0]
}

// reads checks that the page says each text.
func (v *visitor) reads(texts ...string) *visitor {
	v.t.Helper()
	said := textOf(v.main())
	for _, text := range texts {
		if !strings.Contains(said, text) {
			v.t.Errorf("%s does not say %q, but: %.3000s", v.at, text, said)
		}
	}
	return v
}

// misses checks that the page does not say a text.
func (v *visitor) misses(text string) *visitor {
	v.t.Helper()
	if said := textOf(v.main()); strings.Contains(said, text) {
		v.t.Errorf("%s says %q: %.3000s", v.at, text, said)
	}
	return v
}

// follows clicks the first link with a text.
func (v *visitor) follows(text string) *visitor {
	v.t.Helper()
	for _, a := range elements(v.main(), "a") {
		if strings.Contains(textOf(a)+attr(a, "aria-label"), text) {
			return v.opens(attr(a, "href"))
		}
	}
	v.t.Fatalf("%s has no link %q: %.3000s", v.at, text, textOf(v.main()))
	return v
}

// presses fills in fields, given as name and value, and presses the first button with a text or a
// label whose form has them.
func (v *visitor) presses(text string, fields ...string) *visitor {
	v.t.Helper()
	for _, form := range elements(v.main(), "form") {
		lacks := false
		for i := 0; i < len(fields); i += 2 {
			lacks = lacks || !slices.ContainsFunc(elements(form, "input", "select", "textarea"), func(x *html.Node) bool { return attr(x, "name") == fields[i] && attr(x, "type") != "hidden" })
		}
		for _, button := range elements(form, "button") {
			if lacks || !strings.Contains(textOf(button)+attr(button, "aria-label"), text) || has(button, "disabled") {
				continue
			}
			v.submit(form, button, fields)
			return v
		}
	}
	v.t.Fatalf("%s has no button %q with %q: %.3000s", v.at, text, fields, textOf(v.main()))
	return v
}

// keeps checks that a field still has what was written into it.
func (v *visitor) keeps(name, value string) *visitor {
	v.t.Helper()
	if !slices.ContainsFunc(elements(v.main(), "input"), func(x *html.Node) bool { return attr(x, "name") == name && attr(x, "value") == value }) {
		v.t.Errorf("%s has lost %q in the field %s", v.at, value, name)
	}
	return v
}

func (v *visitor) submit(form, button *html.Node, fields []string) {
	v.t.Helper()
	sent, file := neturl.Values{}, ""
	for _, x := range elements(form, "input", "select", "textarea") {
		name, value := attr(x, "name"), attr(x, "value")
		switch kind := attr(x, "type"); {
		case name == "consent": // A browser makes its user select this required checkbox.
		case name == "" || (kind == "radio" || kind == "checkbox") && !has(x, "checked"):
			continue
		case kind == "file":
			file = name
			continue
		case x.Data == "textarea":
			value = textOf(x)
		case x.Data == "select":
			options := elements(x, "option")
			if len(options) == 0 {
				continue
			}
			at := max(0, slices.IndexFunc(options, func(o *html.Node) bool { return has(o, "selected") }))
			if value = attr(options[at], "value"); !has(options[at], "value") {
				value = textOf(options[at])
			}
		}
		sent.Add(name, value)
	}
	for i := 0; i+1 < len(fields); i += 2 {
		sent.Set(fields[i], fields[i+1])
	}
	if name := attr(button, "name"); name != "" {
		sent.Set(name, attr(button, "value"))
	}
	action := attr(form, "action")
	switch {
	case attr(form, "method") != "post":
		v.send(http.MethodGet, action+"?"+sent.Encode(), "", nil)
	case file != "":
		var body bytes.Buffer
		w := multipart.NewWriter(&body)
		content := sent.Get(file)
		sent.Del(file)
		for name := range sent {
			_ = w.WriteField(name, sent.Get(name)) // a buffer takes everything
		}
		part, err := w.CreateFormFile(file, "notes.txt")
		if err != nil {
			v.t.Fatal(err)
		}
		_, _ = io.WriteString(part, content)
		_ = w.Close()
		v.send(http.MethodPost, action, w.FormDataContentType(), &body)
	default:
		v.send(http.MethodPost, action, "application/x-www-form-urlencoded", strings.NewReader(sent.Encode()))
	}
}

// check checks what every page must have: one heading, names for all that can be operated, no
// identifier twice, and nothing that the content security policy refuses.
func (v *visitor) check() {
	v.t.Helper()
	wrong := func(what string, n *html.Node) {
		v.t.Helper()
		var b strings.Builder
		_ = html.Render(&b, n)
		v.t.Errorf("%s: %s: %.300s", v.at, what, b.String())
	}
	main := v.main()
	if n := len(elements(main, "h1")); n != 1 {
		v.t.Errorf("%s has %d main headings", v.at, n)
	}
	if text := textOf(v.page); strings.Contains(text, "<no value>") || strings.Contains(text, "ZgotmplZ") || strings.Contains(text, "%!") {
		v.t.Errorf("%s has a value that was not written: %.3000s", v.at, text)
	}
	ids, labels := map[string]bool{}, map[string]bool{}
	for _, l := range elements(v.page, "label") {
		labels[attr(l, "for")] = true
	}
	for n := range v.page.Descendants() {
		if n.Type != html.ElementNode {
			continue
		}
		if id := attr(n, "id"); id != "" {
			if ids[id] {
				wrong("an id is a duplicate", n)
			}
			ids[id] = true
		}
		for _, a := range n.Attr {
			if a.Key == "style" || strings.HasPrefix(a.Key, "on") {
				wrong("the browser refuses this", n)
			}
		}
		switch n.Data {
		case "script":
			if !strings.HasPrefix(attr(n, "src"), "/static/") || n.FirstChild != nil {
				wrong("a foreign script", n)
			}
		case "input", "select", "textarea":
			within := false
			for p := range n.Ancestors() {
				within = within || p.Data == "label"
			}
			if attr(n, "type") != "hidden" && !within && attr(n, "aria-label") == "" && !labels[attr(n, "id")] {
				wrong("a field without a name", n)
			}
		case "button", "a", "summary":
			if textOf(n)+attr(n, "aria-label") == "" {
				wrong("a button or a link without a name", n)
			}
		case "code", "pre":
			for line := range strings.Lines(plainText(n)) {
				if line = strings.TrimSpace(line); strings.HasPrefix(line, "andon ") || strings.Contains(line, "$(andon ") {
					if !slices.ContainsFunc(v.said, func(x saying) bool { return x.line == line }) {
						v.said = append(v.said, saying{line, v.at.Path})
					}
				}
			}
		}
	}
}

// plainText returns the text of a node as it is written.
func plainText(n *html.Node) string {
	var b strings.Builder
	for x := range n.Descendants() {
		if x.Type == html.TextNode {
			b.WriteString(x.Data)
		}
	}
	return b.String()
}

// absent is how an answer says that what a command names does not exist here.
var absent = regexp.MustCompile(`there is no |"i-7" cannot have|"c-2" is neither|c-3 does not link accounts|c-12 has no expiry|no signal has had the type|open (our-)?plan: no such file|"globex-desk" is not a contact`)

// runs runs the commands that the pages showed, as they are written. Each must be valid, even if
// what it names has changed since.
func (v *visitor) runs(in *installation) {
	v.t.Helper()
	v.t.Chdir(v.t.TempDir())
	key, err := os.ReadFile(filepath.Join(in.a.cfg.Data, "emergency.key")) // make run has one
	if err == nil {
		err = os.WriteFile("emergency.key", key, 0o600)
	}
	if err != nil {
		v.t.Fatal(err)
	}
	env := map[string]string{"ANDON_SERVER": in.a.ControlURL(), "ANDON_TOKEN": in.a.OperatorToken, "ANDON_DATA": in.a.cfg.Data}
	for _, x := range v.said {
		args := words(strings.ReplaceAll(x.line[strings.Index(x.line, "andon ")+len("andon "):], "http://127.0.0.1:8081", in.a.AdminURL()))
		var out bytes.Buffer
		code := cli.Main(bounded(v.t), cli.Env{Network: bubble.Network(v.t), Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now,
			Lookup: func(name string) (string, bool) { v, ok := env[name]; return v, ok }})
		if code == term.ExitUsage && !absent.MatchString(out.String()) {
			v.t.Errorf("%s shows %s, which says: %s", x.page, x.line, out.String())
		}
	}
}
