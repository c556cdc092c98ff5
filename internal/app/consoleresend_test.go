package app

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

func TestConsole_AFormThatIsSentTwiceChangesOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/settings/keys")
		form, fields := v.page, []string{"org", "acme", "app", "billing"}
		secret := v.presses("Create API key", fields...).reads("API key k-2 was created").shownSecret()
		v.page = form
		v.presses("Create API key", fields...).reads("API key k-2 was created", secret)

		time.Sleep(2 * time.Minute)
		v.page = form
		v.presses("Create API key", fields...).reads("This form was already sent").misses(secret)

		// Other values and a new visit of the page are no repetitions.
		v.page = form
		v.presses("Create API key", "org", "globex").reads("API key k-3 was created")
		v.opens("/settings/keys").presses("Create API key", fields...).reads("API key k-4 was created")

		for range 2 {
			v.send(http.MethodPost, "/setup", "application/x-www-form-urlencoded", strings.NewReader("org=initech&expires=never"))
			v.reads("API key k-5 was created")
		}
	})
}

func TestConsole_KeepsAFormAfterTheSessionHasEnded(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/settings/contacts")
		form := v.page
		v.send(http.MethodPost, "/logout", "", nil)
		v.page = form
		unsent := v.presses("Add contact", "org", "acme", "email", "ops@acme.example").reads("Your session has ended").page

		v.opens(in.a.control.LocalLink(firstOperator, false))
		v.page = unsent
		v.presses("Send the form again").reads("Notices for acme now go to ops@acme.example")
	})
}
