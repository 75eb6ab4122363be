package node

import (
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
)

// senderKind is a resource as an SDK or a collector's receiver sends it. The attributes are those of the semantic
// conventions, and of metadata.yaml in the receivers of opentelemetry-collector-contrib.
//
// Two things differ if one of their variables does, such as $pod. Only $life and $late change while a thing exists:
// the first counts its restarts, and the second is empty until the first one.
type senderKind struct{ name, resource, point string }

const (
	sdkKeys       = "service.name=cart telemetry.sdk.language=go service.version=1.$life "
	podKeys       = "k8s.namespace.name=ns$ns k8s.pod.name=cart-$pod k8s.pod.uid=u$cluster$ns$pod "
	namedPodKeys  = "k8s.cluster.name=c$cluster k8s.namespace.name=ns$ns k8s.pod.name=cart-$pod k8s.pod.uid=u$cluster$ns$pod$life "
	containerKeys = "k8s.container.name=app$container container.id=$cluster$ns$pod$container$life container.image.tag=v$life "
	postgresKeys  = "server.address=db$server server.port=5432 postgresql.database.name=d$database postgresql.table.name=public.t$table "
)

var senderKinds = []senderKind{
	{name: "an SDK with an environment", resource: sdkKeys + "deployment.environment=e$old"},
	{name: "an SDK in a namespace", resource: sdkKeys + "k8s.cluster.name=c$cluster k8s.namespace.name=ns$ns"},
	{name: "an SDK on a host", resource: sdkKeys + "host.name=web$name host.id=i-$host process.pid=4$pid host.ip=10.0.0.$life"},
	{name: "an SDK with an address", resource: sdkKeys + "host.ip=10.0.0.$host process.pid=4$pid"},
	{name: "an SDK in a region", resource: sdkKeys + "cloud.account.id=a$account cloud.region=r$region host.name=web$host"},
	{name: "an SDK with an id", resource: sdkKeys + "service.instance.id=$id k8s.cluster.name=c$cluster k8s.namespace.name=ns$ns host.name=h$life process.pid=$life"},
	{name: "an SDK with an instance", resource: sdkKeys + "instance=i$id process.pid=$life"},
	{name: "an SDK in a pod", resource: sdkKeys + podKeys + containerKeys + "k8s.node.name=n$cluster$pod k8s.pod.ip=10.1.0.$life k8s.deployment.name=cart"},
	{name: "an SDK in a StatefulSet", resource: sdkKeys + namedPodKeys + containerKeys + "k8s.node.name=n$life k8s.statefulset.name=cart process.pid=1"},
	{name: "an SDK in a task", resource: sdkKeys + "aws.ecs.task.arn=arn:task/$task container.name=app$container container.id=$task$container$life"},
	{name: "an SDK in a function", resource: sdkKeys + "faas.name=f$function faas.instance=2027/01/$function$id cloud.region=eu"},
	{name: "an SDK on a device", resource: sdkKeys + "device.id=d$device os.version=$life"},
	{name: "an SDK that names other jobs", resource: sdkKeys + "service.instance.id=$id", point: "job=j$job instance=i$target exported_job=e$exported"},
	{name: "an SDK that names its peers", resource: sdkKeys + "host.name=web$host", point: "instance=db$target"},
	{name: "an SDK that names other namespaces", resource: sdkKeys + "service.instance.id=1 k8s.namespace.name=ns$ns", point: "k8s_namespace_name=other$of"},
	{name: "k8s_cluster: containers", resource: podKeys + containerKeys + "k8s.node.name=n$cluster k8s.container.status.last_terminated_reason=$late"},
	{name: "k8s_cluster: pods", resource: podKeys + "k8s.node.name=$late host.name=collector-$life"},
	{name: "k8s_cluster: nodes", resource: "k8s.node.name=n$node k8s.node.uid=u$cluster$node k8s.kubelet.version=1.$life"},
	{name: "k8s_cluster: nodes by a gateway", resource: "k8s.node.name=n$node k8s.node.uid=u$node k8s.namespace.name=otel k8s.pod.name=collector k8s.pod.uid=9"},
	{name: "k8s_cluster: namespaces", resource: "k8s.namespace.name=ns$ns k8s.namespace.uid=u$cluster$ns"},
	{name: "k8s_cluster: deployments", resource: "k8s.cluster.name=c$cluster k8s.namespace.name=ns$ns k8s.deployment.name=d$name k8s.deployment.uid=u$cluster$ns$name$life"},
	{name: "k8s_cluster: services", resource: "k8s.namespace.name=ns$ns k8s.service.name=s$name k8s.service.uid=u$cluster$ns$name k8s.service.type=t$life"},
	{name: "kubeletstats: volumes", resource: podKeys + "k8s.volume.name=v$volume k8s.volume.type=emptyDir"},
	{name: "kubeletstats: system containers", resource: "k8s.node.name=n$node k8s.node.system_container.name=s$name"},
	{name: "docker_stats", resource: "host.name=h$host container.name=web$name container.id=$host$name$life container.hostname=$host$name$life container.runtime=docker"},
	{name: "docker_stats without a host", resource: "container.name=web$name container.id=$host$name container.image.name=web"},
	{name: "hostmetrics: processes", resource: "host.name=h$host process.pid=4$pid process.executable.name=java process.parent_pid=$life"},
	{name: "postgresql", resource: postgresKeys + "service.instance.id=db$server:5432 db.system.version=1$life"},
	{name: "postgresql without an id", resource: postgresKeys + "postgresql.index.name=i$index"},
	{name: "sqlserver", resource: "service.instance.id=db$server:1433 host.name=db$server sqlserver.database.name=d$database"},
	{name: "oracledb", resource: "service.instance.id=db$server:1521 oracledb.instance.name=db$server oracle.db.role=r$life oracle.db.version=$life"},
	{name: "redis", resource: "server.address=cache$server server.port=637$port redis.version=8.$life"},
	{name: "elasticsearch", resource: "elasticsearch.cluster.name=c$cluster elasticsearch.node.name=n$node elasticsearch.node.version=9.$life"},
	{name: "rabbitmq", resource: "rabbitmq.node.name=n$node rabbitmq.vhost.name=/v$vhost rabbitmq.queue.name=q$queue"},
	{name: "haproxy", resource: "haproxy.addr=lb$server haproxy.proxy_name=p$proxy haproxy.service_name=s$name haproxy.server.state=s$life"},
	{name: "prometheus", resource: "service.name=j$job service.instance.id=10.0.0.$target:80 server.port=80 url.scheme=http k8s.cluster.name=c$cluster k8s.pod.uid=$life k8s.replicaset.name=r$life"},
}

// processed returns a kind after the processors of a collector, which may add attributes.
func (k senderKind) processed(rng *rand.Rand) senderKind {
	if rng.IntN(2) == 0 {
		k.resource += " deployment.environment.name=e$environment"
	}
	// A node is no service, and a service that names its pod is not that pod's node.
	if rng.IntN(3) == 0 && !strings.Contains(k.resource, "service.name=") && !strings.HasPrefix(k.name, "k8s_cluster") {
		k.resource += " service.name=infrastructure"
	}
	if rng.IntN(3) == 0 {
		k.resource += " cloud.provider=aws os.description=linux-$life"
	}
	return k
}

// variables returns the names of those that identify a thing.
func (k senderKind) variables() (names []string) {
	os.Expand(k.resource+" "+k.point, func(name string) string {
		if name != "life" && name != "late" && !slices.Contains(names, name) {
			names = append(names, name)
		}
		return ""
	})
	return names
}

// thing is what a resource stands for, such as a process or a table.
type thing struct {
	senderKind
	values map[string]int
	life   int
}

// drawThings returns a thing, one for each variable that differs from it in nothing else, and some others.
func drawThings(rng *rand.Rand, kind senderKind) []*thing {
	first, variables := map[string]int{}, kind.variables()
	for _, name := range variables {
		first[name] = rng.IntN(3)
	}
	things := []*thing{{senderKind: kind, values: first}}
	addBeside := func(other *thing, name string) {
		values := maps.Clone(other.values)
		values[name] = (values[name] + 1 + rng.IntN(2)) % 3
		if !slices.ContainsFunc(things, func(t *thing) bool { return maps.Equal(t.values, values) }) {
			things = append(things, &thing{senderKind: kind, values: values})
		}
	}
	for _, name := range variables {
		addBeside(things[0], name)
	}
	for range rng.IntN(5) {
		addBeside(things[rng.IntN(len(things))], variables[rng.IntN(len(variables))])
	}
	return things
}

// expand returns the attributes of a thing in its current life.
func (t *thing) expand(attributes string) string {
	return os.Expand(attributes, func(name string) string {
		switch {
		case name == "life":
			return strconv.Itoa(t.life)
		case name != "late":
			return strconv.Itoa(t.values[name])
		case t.life > 0:
			return "set"
		}
		return ""
	})
}
