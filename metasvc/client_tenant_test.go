package metasvc

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/metasvc/metatest"
)

// A write whose tenant is not found gets a 4xx, and its sender drops it.
func TestATenantIsFoundByIDWhileMapAndStateMachineDiffer(t *testing.T) {
	for name, c := range map[string]struct {
		change Command
		id     quorate.TenantID
	}{
		"created": {CreateTenant{Name: "new", Policy: 1}, 2},
		"renamed": {RenameTenant{Tenant: 1, Name: "new"}, 1},
	} {
		for _, behind := range []string{"map", "state machine"} {
			t.Run(name+", and the "+behind+" is behind", func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					leader := metatest.NewCluster(t)
					leader.Must(t, clusterstate.ActivateFormat{Format: quorate.NewestFormat, Term: 1}, CreateTenant{Name: "old", Policy: 1})
					client := openClient(t, leader, nil)
					synctest.Wait() // its first confirmation would publish the map again
					// remember returns what sets the part that is behind to its present state.
					remember := func() func() {
						m, state := confirmed(t, client), metatest.Persist(t, leader.Machine)
						if behind == "map" {
							cached, _ := leader.Machine.Tenant("new")
							return func() {
								client.tenants.put(m.TenantVersion("new"), "new", cached)
								client.current.Store(m)
								client.moved.broadcast()
							}
						}
						return func() { require.NoError(t, leader.Machine.Open(t.Context(), state, m.Version)) }
					}
					fallBehind := remember()
					leader.Must(t, c.change)
					catchUp := remember()
					fallBehind()

					var tenant Tenant
					var err error
					go func() { tenant, _, err = client.TenantByID(t.Context(), c.id) }()
					synctest.Wait()
					catchUp()
					synctest.Wait()
					require.NoError(t, err)
					require.Equal(t, "new", tenant.Name)

					_, _, err = client.TenantByID(t.Context(), 9)
					require.Equal(t, quorate.NotFound, quorate.KindOf(err))
				})
			})
		}
	}
}
