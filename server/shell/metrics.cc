#include "server/shell/metrics.h"

#include <map>
#include <mutex>
#include <optional>

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>
#include <prometheus/text_serializer.h>

#include "base/process/failure_watch.h"
#include "base/process/process_usage.h"
#include "server/access/access_table.h"

namespace carillon {
namespace {

const prometheus::Histogram::BucketBoundaries kLatencySeconds = {
    0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10};

// nullopt: the call neither reads nor writes a bucket for a client.
std::optional<Traffic> TrafficOf(std::string_view call) {
  const AccessRule* const rule = FindAccessRule(call);
  const Need need = rule == nullptr ? Need::kMember : rule->need;
  if (need == Need::kWrite || need == Need::kWriteSome) return Traffic::kWrites;
  const bool reads = need == Need::kRead || need == Need::kReadSome || need == Need::kReadOrWrite;
  return reads ? std::optional(Traffic::kReads) : std::nullopt;
}

// Asks a function at each scrape.
class AskedNumbers final : public prometheus::Collectable {
 public:
  void Add(const std::string& name, const std::string& help, prometheus::MetricType type,
           std::function<double()> read) {
    const std::lock_guard lock(mutex_);
    numbers_.push_back({name, help, type, std::move(read), {}});
  }
  void Add(const std::string& name, const std::string& help, prometheus::MetricType type,
           std::function<std::vector<Metrics::Sample>()> read) {
    const std::lock_guard lock(mutex_);
    numbers_.push_back({name, help, type, {}, std::move(read)});
  }

  std::vector<prometheus::MetricFamily> Collect() const override {
    const std::lock_guard lock(mutex_);
    std::vector<prometheus::MetricFamily> families;
    for (const Number& number : numbers_) {
      if (number.read_all) {
        families.push_back({number.name, number.help, number.type, AllOf(number)});
        continue;
      }
      prometheus::ClientMetric metric;
      if (number.type == prometheus::MetricType::Counter) {
        metric.counter.value = number.read();
      } else {
        metric.gauge.value = number.read();
      }
      families.push_back({number.name, number.help, number.type, {metric}});
    }
    return families;
  }

 private:
  struct Number {
    std::string name;
    std::string help;
    prometheus::MetricType type;
    std::function<double()> read;
    std::function<std::vector<Metrics::Sample>()> read_all;
  };
  static std::vector<prometheus::ClientMetric> AllOf(const Number& number) {
    std::vector<prometheus::ClientMetric> metrics;
    for (const Metrics::Sample& sample : number.read_all()) {
      prometheus::ClientMetric& metric = metrics.emplace_back();
      for (const auto& [label, value] : sample.labels) metric.label.push_back({label, value});
      const bool is_counter = number.type == prometheus::MetricType::Counter;
      (is_counter ? metric.counter.value : metric.gauge.value) = sample.value;
    }
    return metrics;
  }

  mutable std::mutex mutex_;
  std::vector<Number> numbers_;
};

std::function<std::vector<Metrics::Sample>()> WithLabel(const std::string& label,
                                                        std::function<Metrics::Numbers()> read) {
  return [label, read = std::move(read)] {
    std::vector<Metrics::Sample> samples;
    for (const auto& [value, number] : read()) {
      samples.push_back({.labels = {{label, value}}, .value = number});
    }
    return samples;
  };
}

}  // namespace

struct Metrics::Families {
  prometheus::Registry registry;
  AskedNumbers asked;
  prometheus::Family<prometheus::Counter>& requests =
      prometheus::BuildCounter()
          .Name("carillon_requests_total")
          .Help("Requests answered, by API, method, and code.")
          .Register(registry);
  prometheus::Family<prometheus::Histogram>& latency =
      prometheus::BuildHistogram()
          .Name("carillon_request_duration_seconds")
          .Help("Time from a request's arrival to its answer.")
          .Register(registry);
  prometheus::Family<prometheus::Counter>& value_bytes =
      prometheus::BuildCounter()
          .Name("carillon_value_bytes_total")
          .Help("Bytes of chunk values taken from (in) and given to (out) clients.")
          .Register(registry);
  prometheus::Family<prometheus::Counter>& connections =
      prometheus::BuildCounter()
          .Name("carillon_connections_total")
          .Help("Connections accepted, and refused because there were too many.")
          .Register(registry);
  prometheus::Family<prometheus::Gauge>& open_connections = prometheus::BuildGauge()
                                                                .Name("carillon_connections")
                                                                .Help("Connections open now.")
                                                                .Register(registry);
  prometheus::Counter& bytes_in = value_bytes.Add({{"direction", "in"}});
  prometheus::Counter& bytes_out = value_bytes.Add({{"direction", "out"}});
  prometheus::Family<prometheus::Counter>& posted_events =
      prometheus::BuildCounter()
          .Name("carillon_posted_events_total")
          .Help("Events of POST /v1/events, by result: accepted or rejected.")
          .Register(registry);
  prometheus::Counter& accepted_events = posted_events.Add({{"result", "accepted"}});
  prometheus::Counter& rejected_events = posted_events.Add({{"result", "rejected"}});

  // A request's metrics are looked up once and kept: Family::Add locks and hashes labels.
  struct OfMethod {
    prometheus::Histogram* latency = nullptr;
    std::map<StatusCode, prometheus::Counter*> codes;
  };
  std::mutex mutex;
  std::map<std::pair<std::string, std::string>, OfMethod, std::less<>> methods;
  std::function<double()> peer_bytes;  // also guarded by `mutex`
  FailureWatch failures;
};

Metrics::Metrics() : families_(std::make_unique<Families>()) {
  AskedNumbers& asked = families_->asked;
  using enum prometheus::MetricType;
  for (const ProcessNumber& number : ProcessNumbers()) {
    asked.Add(number.name, number.help, number.only_grows ? Counter : Gauge, number.read);
  }
  asked.Add("process_disk_written_bytes_total", "Bytes that had to go to a disk.", Counter,
            [] { return static_cast<double>(OwnUsage().disk_bytes_written); });
  asked.Add("process_disk_read_bytes_total", "Bytes that came from a disk.", Counter,
            [] { return static_cast<double>(OwnUsage().disk_bytes_read); });
}
Metrics::~Metrics() = default;

void Metrics::ObserveRequest(const Request& request, const Status& status) {
  CountRequest(request, status.code());
  WatchRequest(request, status);
}

void Metrics::ObserveBatch(const Request& request, const Status& worst) {
  CountRequest(request, StatusCode::kOk);
  WatchRequest(request, worst);
}

void Metrics::WatchRequest(const Request& request, const Status& status) {
  const std::optional<Traffic> traffic = TrafficOf(request.method);
  if (!traffic) return;
  families_->failures.Add({.traffic = *traffic, .bucket = request.bucket, .took = request.took},
                          status, SystemClock().Now());
}

std::vector<LastingFailure> Metrics::LastingFailures() const {
  return families_->failures.Lasting(SystemClock().Now());
}

void Metrics::CountRequest(const Request& request, StatusCode code) {
  const std::pair<std::string, std::string> key(request.api, request.method);
  const std::lock_guard lock(families_->mutex);
  Families::OfMethod& of_method = families_->methods[key];
  if (of_method.latency == nullptr) {
    of_method.latency =
        &families_->latency.Add({{"api", key.first}, {"method", key.second}}, kLatencySeconds);
  }
  prometheus::Counter*& counter = of_method.codes[code];
  if (counter == nullptr) {
    counter = &families_->requests.Add(
        {{"api", key.first}, {"method", key.second}, {"code", std::string(CodeName(code))}});
  }
  counter->Increment();
  of_method.latency->Observe(std::chrono::duration<double>(request.took).count());
}

void Metrics::CountValueBytesIn(std::uint64_t bytes) {
  families_->bytes_in.Increment(static_cast<double>(bytes));
}

void Metrics::CountValueBytesOut(std::uint64_t bytes) {
  families_->bytes_out.Increment(static_cast<double>(bytes));
}

double Metrics::value_bytes_out() const {
  return families_->bytes_out.Value();
}

void Metrics::SetPeerBytes(std::function<double()> read) {
  const std::lock_guard lock(families_->mutex);
  families_->peer_bytes = std::move(read);
}

double Metrics::peer_bytes() const {
  const std::lock_guard lock(families_->mutex);
  return families_->peer_bytes ? families_->peer_bytes() : 0;
}

void Metrics::CountAcceptedEvents(std::uint64_t events) {
  families_->accepted_events.Increment(static_cast<double>(events));
}

void Metrics::CountRejectedEvents(std::uint64_t events) {
  families_->rejected_events.Increment(static_cast<double>(events));
}

void Metrics::CountConnection(std::string_view api, const Status& refusal) {
  families_->failures.Add({.traffic = Traffic::kConnections}, refusal, SystemClock().Now());
  families_->connections
      .Add({{"api", std::string(api)}, {"result", refusal.ok() ? "accepted" : "refused"}})
      .Increment();
}

void Metrics::SetConnections(std::string_view api, std::size_t open) {
  families_->open_connections.Add({{"api", std::string(api)}}).Set(static_cast<double>(open));
}

void Metrics::SetVersion(const std::string& version) {
  prometheus::BuildGauge()
      .Name("carillon_build_info")
      .Help("Always 1; the labels name the program and its version.")
      .Register(families_->registry)
      .Add({{"version", version}})
      .Set(1);
}

void Metrics::AddGauge(const std::string& name, const std::string& help,
                       std::function<double()> read) {
  families_->asked.Add("carillon_" + name, help, prometheus::MetricType::Gauge, std::move(read));
}

void Metrics::AddCounter(const std::string& name, const std::string& help,
                         std::function<double()> read) {
  families_->asked.Add("carillon_" + name, help, prometheus::MetricType::Counter, std::move(read));
}

void Metrics::AddGauges(const std::string& name, const std::string& help, const std::string& label,
                        std::function<Numbers()> read) {
  AddSamples(name, help, WithLabel(label, std::move(read)));
}

void Metrics::AddCounters(const std::string& name, const std::string& help,
                          const std::string& label, std::function<Numbers()> read) {
  families_->asked.Add("carillon_" + name, help, prometheus::MetricType::Counter,
                       WithLabel(label, std::move(read)));
}

void Metrics::AddSamples(const std::string& name, const std::string& help,
                         std::function<std::vector<Sample>()> read) {
  families_->asked.Add("carillon_" + name, help, prometheus::MetricType::Gauge, std::move(read));
}

std::string Metrics::Render() const {
  std::vector<prometheus::MetricFamily> all = families_->registry.Collect();
  std::vector<prometheus::MetricFamily> asked = families_->asked.Collect();
  all.insert(all.end(), std::make_move_iterator(asked.begin()),
             std::make_move_iterator(asked.end()));
  return prometheus::TextSerializer().Serialize(all);
}

}  // namespace carillon
