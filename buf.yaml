version: v2
modules:
  - path: proto
lint:
  use:
    - STANDARD
breaking:
  use:
    - FILE
  except:
    - FILE_SAME_GO_PACKAGE  # releases up to 0.7.0 have none
