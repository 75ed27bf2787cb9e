#include "collector/edge/collector_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/time/clock.h"

namespace carillon {
namespace {

using ::testing::HasSubstr;

TEST(CollectorMetricsTest, ShowsFamiliesWithTheirLabels) {
  CollectorMetrics metrics({});
  metrics.AddFamily("dropped_total", "Dropped.", [] {
    return std::vector<MetricSample>{{{{"tenant", "acme"}, {"reason", "late"}}, 3},
                                     {{{"tenant", "acme"}, {"reason", "full"}}, 4}};
  });
  const std::string text = metrics.Render();
  EXPECT_THAT(text, HasSubstr("# TYPE carillon_collector_dropped_total counter\n"));
  EXPECT_THAT(text,
              HasSubstr("carillon_collector_dropped_total{tenant=\"acme\",reason=\"late\"} 3\n"));
  EXPECT_THAT(text,
              HasSubstr("carillon_collector_dropped_total{tenant=\"acme\",reason=\"full\"} 4\n"));
}

TEST(CollectorMetricsTest, SaysOfItsProcessWhatPrometheusLibrariesSay) {
  const std::string text = CollectorMetrics({}).Render();
  EXPECT_THAT(text, HasSubstr("# TYPE process_cpu_seconds_total counter\n"));
  EXPECT_THAT(text, HasSubstr("# TYPE process_resident_memory_bytes gauge\n"));
  const auto value = [&text](const std::string& name) {
    const std::size_t at = text.find("\n" + name + " ");
    return at == std::string::npos ? -1 : std::stod(text.substr(at + name.size() + 2));
  };
  const double now =
      std::chrono::duration<double>(SystemClock().WallNow().time_since_epoch()).count();
  EXPECT_GT(value("process_start_time_seconds"), now - 3600);
  EXPECT_LE(value("process_start_time_seconds"), now + 1);
  EXPECT_GE(value("process_open_fds"), 3);
  EXPECT_GE(value("process_max_fds"), value("process_open_fds"));
}

TEST(CollectorMetricsTest, ShowsHistograms) {
  CollectorMetrics metrics({});
  metrics.AddHistogram("wait_seconds", "Waited.", [] {
    return MetricHistogram{.bounds = {0.5, 1}, .within = {2, 3}, .count = 4, .sum = 7.5};
  });
  const std::string text = metrics.Render();
  EXPECT_THAT(text, HasSubstr("# TYPE carillon_collector_wait_seconds histogram\n"));
  EXPECT_THAT(text, HasSubstr("carillon_collector_wait_seconds_count 4\n"));
  EXPECT_THAT(text, HasSubstr("carillon_collector_wait_seconds_sum 7.5\n"));
  EXPECT_THAT(text, HasSubstr("carillon_collector_wait_seconds_bucket{le=\"0.5\"} 2\n"));
  EXPECT_THAT(text, HasSubstr("carillon_collector_wait_seconds_bucket{le=\"1\"} 3\n"));
  EXPECT_THAT(text, HasSubstr("carillon_collector_wait_seconds_bucket{le=\"+Inf\"} 4\n"));
}

}  // namespace
}  // namespace carillon
