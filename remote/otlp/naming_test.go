package otlp

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/model/wire"
)

// labelsOf returns the labels of a sample without its name, in the form of attributesOf.
func labelsOf(s sample) string {
	var pairs []string
	for it := wire.IterLabels([]byte(s.labels)); it.Next(); {
		if string(it.Name()) != "__name__" {
			pairs = append(pairs, string(it.Name())+"="+string(it.Value()))
		}
	}
	return strings.Join(pairs, " ")
}

// Stored series have these labels, so none may change.
func TestProtocol51ResourcesAreNamedByTheirIdentity(t *testing.T) {
	const (
		pod   = "k8s.namespace.name=n k8s.node.name=h k8s.pod.name=p k8s.pod.uid=9 "
		shop  = "service.name=shop "
		table = "service.instance.id=db:1 server.address=db postgresql.table.name=t "
	)
	for _, c := range []struct{ resource, point, promoted, former, want string }{
		{resource: shop + "deployment.environment=test", former: "job=shop", want: "instance=test job=shop"},
		{resource: shop + "service.instance.id=1 deployment.environment=test host.name=h", former: "instance=1 job=shop", want: "deployment_environment=test instance=1 job=shop"},
		{resource: shop + "instance=1 k8s.cluster.name=c process.pid=4", former: "instance=1 job=shop", want: "instance=1 job=shop k8s_cluster_name=c"},
		{resource: table, former: "instance=db:1", want: "instance=db:1/t"},
		{resource: table + shop + "team=a", former: "instance=db:1 job=shop", want: "instance=db:1/t job=shop"},
		{resource: "service.instance.id=db:1 server.address=db db.system.version=17", former: "instance=db:1", want: "instance=db:1"},
		{resource: shop + pod + "k8s.deployment.name=d", former: "instance=n/h/p/9 job=shop", want: "instance=n/h/p/9 job=shop"},
		{resource: pod + "k8s.container.name=app container.id=c", former: "instance=n/h/p/9/app/c", want: "instance=n/p/9/app"},
		{resource: shop + pod + "k8s.cluster.name=c k8s.pod.ip=10.0.0.1", former: "instance=c/n/h/p/9/10.0.0.1 job=shop", want: "instance=c/n/p job=shop"},
		{resource: "host.name=h container.name=web container.id=c", former: "instance=h/web/c", want: "instance=h/web"},
		{resource: "container.name=web container.id=c", former: "instance=web/c", want: "instance=web/c"},
		{resource: shop + "host.ip=10.0.0.1 process.pid=4", former: "instance=4 job=shop", want: "instance=4/10.0.0.1 job=shop"},
		{resource: shop + "host.id=i cloud.region=eu", former: "instance=i job=shop", want: "instance=i job=shop"},
		{resource: "host.name=h redis.version=8", former: "instance=h/8", want: "instance=h"},
		{resource: "host.name=h process.executable.name=java", former: "instance=h", want: "instance=h/java"},
		{resource: "service.namespace=a sensor=1", former: "instance=1", want: "instance=1/a"},

		{resource: shop + "service.instance.id=1", point: "job=j instance=i", former: "instance=1 job=shop", want: "exported_instance=i exported_job=j instance=1 job=shop"},
		{resource: shop, point: "job=j exported_job=e", former: "exported_job=e job=shop", want: "exported_exported_job=j exported_job=e job=shop"},
		{resource: "host.name=h", point: "job=j instance=i", former: "instance=i job=j", want: "exported_instance=i instance=h job=j"},
		{resource: shop, point: "job= instance=i", former: "instance=i job=shop", want: "instance=i job=shop"},

		{resource: "host.name=h process.pid=4", point: "process.pid=4", promoted: "host.name", former: "host_name=h process_pid=4", want: "host_name=h process_pid=4"},
		{resource: "room=1 sensor=2", promoted: "room", former: "instance=2 room=1", want: "instance=2 room=1"},
		{resource: "host.name=h host.id=i", promoted: "host.name", former: "host_name=h", want: "host_name=h instance=h/i"},
		{resource: "host.name=h", point: "host_name=peer", promoted: "host.name", former: "host_name=peer", want: "host_name=peer instance=h"},
		{
			resource: shop + "service.instance.id=1 k8s.namespace.name=n", point: "k8s.namespace.name=other",
			former: "instance=1 job=shop k8s_namespace_name=other", want: "instance=1/n job=shop k8s_namespace_name=other",
		},

		{resource: shop + "service.instance.id=1 cluster=eu __replica__=a", former: "instance=1 job=shop", want: "__replica__=a cluster=eu instance=1 job=shop"},
		{resource: "host.name=h prometheus=k8s prometheus_replica=k8s-0", former: "instance=h/k8s/k8s-0", want: "instance=h prometheus=k8s prometheus_replica=k8s-0"},
		{resource: "host.name=h site=eu twin=a", former: "instance=h/eu/a", want: "instance=h site=eu twin=a"},
		{resource: "cluster=eu __replica__=a", point: "cluster=own", former: "cluster=own instance=a/eu", want: "__replica__=a cluster=own"},
		{resource: "host.name=h cluster=eu __replica__=", former: "instance=h/eu", want: "instance=h/eu"},
	} {
		translator, hooks := NewTranslator(Settings{PromoteResourceAttributes: strings.Fields(c.promoted)}, 0), allowAll()
		known := map[wire.SeriesKey]string{} // shared, so that equal keys would show
		for naming, want := range map[Naming]string{formerNaming: c.former, {ClusterLabel: "site", ReplicaLabel: "twin"}: c.want} {
			hooks.Naming = naming
			x, err := translate(translator, counterOf(c.resource, c.point), hooks, known)
			require.NoError(t, err)
			require.Equal(t, want, labelsOf(x.samples[0]), "%+v", c)
		}
	}
}

func TestTheTargetInfoOfAPairDiffersOnlyInItsReplica(t *testing.T) {
	x := translateUnder(t, Naming{}, counterOf("host.name=h cluster=eu __replica__=a", ""))
	require.Equal(t, "__replica__=a cluster=eu host_name=h instance=h", labelsOf(x.samples[1]))
}

func TestProtocol51NothingCountsTwiceWhenIdentitiesBegin(t *testing.T) {
	const (
		now, start         = testTime / millisecond, testTime/millisecond - 1000
		changed, unchanged = "host.name=h container.name=web container.id=c", "host.name=h"
	)
	for name, c := range map[string]struct {
		resource    string
		temporality uint64
		naming      Naming
		instance    string
		start       int64
	}{
		"a counter that started later":   {changed, cumulativeTemporality, Naming{IdentitiesFrom: start, StartsUntil: Never}, "h/web", start},
		"a counter that started earlier": {changed, cumulativeTemporality, Naming{IdentitiesFrom: now, StartsUntil: Never}, "h/web", 0},
		"one that keeps its labels":      {unchanged, cumulativeTemporality, Naming{IdentitiesFrom: now, StartsUntil: Never}, "h", start},
		"one whose start no query uses":  {changed, cumulativeTemporality, Naming{IdentitiesFrom: now, FormerDeltasUntil: now + 1}, "h/web", start},
		"one among unmarked deltas":      {changed, cumulativeTemporality, Naming{IdentitiesFrom: now, StartsUntil: now + 1}, "h/web", 0},
		"one after unmarked deltas":      {changed, cumulativeTemporality, Naming{IdentitiesFrom: now, StartsUntil: now}, "h/web", start},
		"a later delta":                  {changed, deltaTemporality, Naming{IdentitiesFrom: now, FormerDeltasUntil: now, StartsUntil: Never}, "h/web", start},
		"a delta that may be stored":     {changed, deltaTemporality, Naming{IdentitiesFrom: start, FormerDeltasUntil: now + 1}, "h/web/c", start},
		"one that cannot be stored":      {changed, deltaTemporality, Naming{IdentitiesFrom: now + 1}, "h/web", start},
	} {
		x := translateUnder(t, c.naming, requestOf(attributesOf(1, c.resource), metricOf("m", sum, c.temporality, numberPoint(fixed(2, start*millisecond)))))
		require.Equal(t, []string{c.instance, c.instance}, instancesOf(x), name)
		require.Equal(t, c.start, x.samples[0].start, name)
	}
}

func TestEachNamingOfAResourceHasItsTargetInfo(t *testing.T) {
	body := requestOf(attributesOf(1, "host.name=h redis.version=8"),
		metricOf("d", sum, deltaTemporality, numberPoint("")), metricOf("c", sum, cumulativeTemporality, numberPoint("")))
	x := translateUnder(t, Naming{IdentitiesFrom: 1, FormerDeltasUntil: testTime/millisecond + 1}, body)
	require.Equal(t, []string{"h/8", "h", "h/8", "h"}, instancesOf(x))
}

func TestEachInstanceOfAResourceHasItsTargetInfo(t *testing.T) {
	points := numberPoint("") + numberPoint(attributesOf(7, "k8s.namespace.name=other"))
	body := requestOf(attributesOf(1, "service.instance.id=1 k8s.namespace.name=n"), metricOf("m", sum, cumulativeTemporality, points))
	require.Equal(t, []string{"1", "1/n", "1", "1/n"}, instancesOf(translateUnder(t, Naming{}, body)))
}
