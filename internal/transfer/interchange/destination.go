package interchange

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// destination is where a server says that it stores a request. It is empty if the server does not say so.
type destination struct {
	Cluster string `json:"cluster"`
	// Tenant is empty if it is the one that the request names.
	Tenant string `json:"tenant,omitempty"`
}

// anyTenant returns a tenant that the import names, or nothing.
func (i *importer) anyTenant() (tenant string) {
	for _, p := range i.parts {
		tenant = cmp.Or(p.tenant, tenant)
	}
	return cmp.Or(tenant, i.cfg.Endpoint.Tenant)
}

// checkDestination asks the server where it would store the samples, if they name a tenant or an earlier run was told. It returns an
// error if that is another tenant. If it is not where earlier runs have written, such as after a trial, it forgets their progress.
func (i *importer) checkDestination(ctx context.Context) error {
	tenant, earlier := i.anyTenant(), i.record.Destination
	if tenant == "" && earlier == (destination{}) {
		return nil
	}
	o, err := i.sender.to(tenant).send(ctx, &request{body: newBatch().encode()})
	if err != nil {
		return err
	}
	now := o.destination
	if tenant != "" && now.Tenant != "" {
		return fmt.Errorf("the server does not read the header %s, so it would give the samples of %q to its default tenant %q: set --tenant-header to its multi_tenancy.header",
			i.cfg.Endpoint.headerName(), tenant, now.Tenant)
	}
	if earlier != now && earlier.Cluster != "" && now.Cluster != "" {
		i.cfg.Logger.Warn("the state file is of another cluster or tenant at this URL, so everything is sent again", "state", i.cfg.StateFile)
		i.state.Imports = slices.DeleteFunc(i.state.Imports, func(r *importRecord) bool { return r.isTo(i.record) && r.Destination == earlier })
		i.record = i.state.record(&i.cfg.Endpoint, &i.cfg.Selection, i.cfg.Replace)
	}
	i.record.Destination = cmp.Or(now, i.record.Destination)
	return nil
}
