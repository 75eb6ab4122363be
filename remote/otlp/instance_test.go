package otlp

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/model/wire"
)

// attributesOf encodes attributes such as "a=1 b=2" as the fields with a number.
func attributesOf(number uint64, text string) (fields string) {
	for pair := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(pair, "=")
		fields += stringAttribute(number, key, value)
	}
	return fields
}

// instancesOf returns the instance of each sample, or "" if it has none.
func instancesOf(x *translation) []string {
	instances := make([]string, len(x.samples))
	for i, s := range x.samples {
		for it := wire.IterLabels([]byte(s.labels)); it.Next(); {
			if string(it.Name()) == "instance" {
				instances[i] = string(it.Value())
			}
		}
	}
	return instances
}

func counterOf(resource, point string) string {
	return requestOf(attributesOf(1, resource), metricOf("m", sum, cumulativeTemporality, numberPoint(attributesOf(7, point))))
}

// Stored series have these instances, so none may change.
func TestResourcesWithoutAnIDGetAnInstance(t *testing.T) {
	for resource, want := range map[string]string{
		"service.name=shop host.name=web-1":                                            "web-1",
		"service.name=shop host.name=web-1 service.instance.id=":                       "web-1",
		"service.name=shop host.name=web-1 service.instance.id=7":                      "7",
		"service.name=shop host.name=web-1 host.ip=10.0.0.1":                           "web-1",
		"service.name=shop host.ip=10.0.0.1":                                           "10.0.0.1",
		"service.name=shop host.name=web-1 instance=7":                                 "7",
		"service.name=shop host.name=web-1 service.version=2 os.type=linux team=a":     "web-1",
		"service.name=shop host.name= host.id=i-0a":                                    "i-0a",
		"service.name=shop process.pid=42 host.id=i-0a host.name=localhost":            "localhost/i-0a/42",
		"service.name=shop k8s.container.name=app k8s.pod.name=p k8s.namespace.name=n": "n/p/app",
		"service.name=shop deployment.environment.name=test container.id=c0ffee":       "test/c0ffee",
		"service.name=shop faas.instance=2027/01/05/ab":                                "2027/01/05/ab",
		"service.name=shop aws.ecs.task.arn=arn:task/9 container.name=app":             "arn:task/9/app~10bddbc87f60e934",
		"host.name=web-1 os.description=Linux6":                                        "web-1",
		"postgresql.table.name=orders host.name=db postgresql.database.name=shop":      "db/shop/orders",
		"k8s.namespace.name=n k8s.deployment.name=cart":                                "n/cart",
		"sensor=kitchen": "kitchen",
	} {
		for _, naming := range []Naming{formerNaming, {}} {
			x := translateUnder(t, naming, counterOf(resource, ""))
			require.Equal(t, []string{want, want}, instancesOf(x), "the counter and target_info of %s", resource)
		}
	}
}

func TestFormerSeriesThatNeedNoInstanceKeepTheirLabels(t *testing.T) {
	const pod = "service.name=shop k8s.namespace.name=n k8s.pod.name=p k8s.pod.uid=9 host.name=p"
	for name, c := range map[string]struct {
		resource, point, promoted string
		keeps                     bool
	}{
		"no resource":                  {"", "", "", true},
		"nothing identifies":           {"service.name=shop service.version=2 deployment.environment=test team=a", "", "", true},
		"the point has an instance":    {pod, "instance=db:5432", "", true},
		"its instance is empty":        {pod, "instance=", "", false},
		"the point repeats the pod":    {pod, "k8s.namespace.name=n k8s.pod.name=p", "", true},
		"the point names another pod":  {pod, "k8s.namespace.name=n k8s.pod.name=q", "", false},
		"the pod is promoted":          {pod, "", "k8s.namespace.name k8s.pod.name", true},
		"its namespace is not":         {pod, "", "k8s.pod.name", false},
		"only the host is promoted":    {pod, "", "k8s.namespace.name host.name", false},
		"the process is not promoted":  {"host.name=a process.pid=1", "", "host.name", false},
		"promoted and repeated":        {"host.name=a process.pid=1", "process.pid=1", "host.name", true},
		"an instance is promoted":      {pod + " instance=7", "", "instance", true},
		"an object is promoted":        {"room=1 sensor=2", "", "room sensor", true},
		"a part of it is not promoted": {"room=1 sensor=2", "", "room", false},
	} {
		translator, hooks := NewTranslator(Settings{PromoteResourceAttributes: strings.Fields(c.promoted)}, 0), allowAll()
		known := map[wire.SeriesKey]string{} // shared, so that equal keys would show
		hooks.Naming = formerNaming
		with, err := translate(translator, counterOf(c.resource, c.point), hooks, known)
		require.NoError(t, err)
		hooks.Naming = withoutInstances
		without, err := translate(translator, counterOf(c.resource, c.point), hooks, known)
		require.NoError(t, err)
		require.Equal(t, c.keeps, slices.EqualFunc(with.samples, without.samples, sample.equal), name)
	}
}

func TestOddValuesGiveShortValidInstancesThatDiffer(t *testing.T) {
	long, body := strings.Repeat("ü", 5000), ""
	resources := []string{
		"host.name=x" + long + "1", "host.name=x" + long + "2", "host.name=\xff", "host.name=\xfe",
		"host.name=a/b container.name=c", "host.name=a container.name=b/c",
	}
	for _, resource := range resources {
		body += counterOf(resource, "")
	}
	instances := slices.Compact(slices.Sorted(slices.Values(instancesOf(mustTranslate(t, Settings{}, body)))))
	require.Len(t, instances, len(resources))
	for _, instance := range instances {
		require.Less(t, len(instance), 300)
		require.Equal(t, strings.ToValidUTF8(instance, ""), instance)
	}
}

func TestNothingCountsTwiceWhenInstancesBegin(t *testing.T) {
	const now = testTime / millisecond
	for name, c := range map[string]struct {
		temporality uint64
		since       Naming
		instance    string
		start       int64
	}{
		"a counter that started later":   {cumulativeTemporality, Naming{InstancesFrom: now - 2000}, "a", now - 1000},
		"a counter that started earlier": {cumulativeTemporality, Naming{InstancesFrom: now}, "a", 0},
		"a later delta":                  {deltaTemporality, Naming{InstancesFrom: now, EarlyDeltas: true}, "a", now - 1000},
		"a delta that may be stored":     {deltaTemporality, Naming{InstancesFrom: now + 1, EarlyDeltas: true}, "", now - 1000},
		"one that cannot be stored":      {deltaTemporality, Naming{InstancesFrom: now + 1}, "a", now - 1000},
	} {
		c.since.IdentitiesFrom, c.since.FormerDeltasUntil = c.since.InstancesFrom, now+2
		body := requestOf(attributesOf(1, "host.name=a"), metricOf("m", sum, c.temporality, numberPoint(fixed(2, testTime-1e9))))
		x := translateUnder(t, c.since, body)
		require.Equal(t, c.instance, instancesOf(x)[0], name)
		require.Equal(t, c.start, x.samples[0].start, name)
	}
}
